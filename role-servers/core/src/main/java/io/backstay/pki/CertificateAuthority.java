package io.backstay.pki;

import io.backstay.authority.CertificateSubject;
import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Duration;
import java.time.Instant;
import java.time.Period;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;

/**
 * The private CA of one group: one self-signed EC P-256 certificate, whose key never leaves its
 * directory. It issues three kinds of certificates: for TLS between members of the group (EC
 * P-256), for NBD clients (also EC P-256, but not valid for members), and for signing protection
 * records and grants (Ed25519).
 */
public final class CertificateAuthority {
  static final Period CA_VALIDITY = Period.ofYears(10);
  static final Period VALIDITY = Period.ofYears(1);

  /** Certificates are backdated by this much, for peers whose clock is behind. */
  static final Duration CLOCK_SKEW = Duration.ofMinutes(10);

  private static final int P256_BITS = 256;

  /** Host names included in every certificate, so that local clients can connect. */
  private static final List<String> LOOPBACK = List.of("localhost", "127.0.0.1", "::1");

  private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  static final String SIGNING_SUFFIX = "-signing";

  private final String group;
  private final X509Certificate certificate;
  private final PrivateKey key;
  private final CertificateFiles files;
  private final Env env;

  private CertificateAuthority(
      String group, X509Certificate certificate, PrivateKey key, CertificateFiles files, Env env) {
    this.group = group;
    this.certificate = certificate;
    this.key = key;
    this.files = files;
    this.env = env;
  }

  /**
   * Creates a new CA: {@code ca.crt} and {@code ca.key} in the directory, which is created if
   * necessary.
   *
   * @throws FileAlreadyExistsException if a CA already exists
   */
  public static CertificateAuthority create(Path directory, String group, Env env)
      throws IOException {
    Names.requireValid("group", group);
    Files.createDirectories(directory);
    CertificateFiles files = CertificateFiles.of("ca", directory);
    if (Files.exists(files.certificate())) {
      throw new FileAlreadyExistsException(
          files.certificate().toString(),
          null,
          "the group already has a CA, which cannot be replaced");
    }
    KeyPair pair = generateEcKey();
    X509Certificate certificate =
        CertificateTemplate.ofAuthority(group, pair.getPublic())
            .selfSigned(pair.getPrivate(), notBefore(env.now()), notAfter(env.now(), CA_VALIDITY));
    // Write the key first: the certificate marks the CA as existing, and a CA must always have its
    // key.
    CertificateFiles.writeAtomically(files.key(), Pem.encode(pair.getPrivate()));
    CertificateFiles.writeAtomically(files.certificate(), Pem.encode(certificate));
    return new CertificateAuthority(group, certificate, pair.getPrivate(), files, env);
  }

  /**
   * Opens the CA of this group in the directory.
   *
   * @throws IOException if there is no CA, or if the CA belongs to another group
   */
  public static CertificateAuthority open(Path directory, String group, Env env)
      throws IOException {
    CertificateFiles files = CertificateFiles.of("ca", directory);
    X509Certificate certificate = readCertificate(files.certificate());
    X500Name expected = CertificateTemplate.authorityName(group);
    X500Name found = X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
    if (!found.equals(expected)) {
      throw new IOException(
          "%s contains CA '%s' instead of '%s'; the directory belongs to another group"
              .formatted(files.certificate(), found, expected));
    }
    PrivateKey key = Pem.parsePrivateKey(Files.readAllBytes(files.key()), files.key().toString());
    if (!matchesCertificate(key, certificate))
      throw new IOException(
          "the key in %s does not match %s".formatted(files.key(), files.certificate()));
    return new CertificateAuthority(group, certificate, key, files, env);
  }

  /** Opens the CA in the directory, or creates it if there is none. */
  public static CertificateAuthority openOrCreate(Path directory, String group, Env env)
      throws IOException {
    return Files.exists(directory.resolve("ca.crt"))
        ? open(directory, group, env)
        : create(directory, group, env);
  }

  public X509Certificate certificate() {
    return certificate;
  }

  /** The file {@code ca.crt}, which every server in the group needs. */
  public Path certificateFile() {
    return files.certificate();
  }

  /**
   * Creates a new key and a TLS certificate, valid for a year: {@code NAME.crt} and {@code
   * NAME.key} in the directory. Existing files are replaced.
   *
   * @param hosts host names and addresses that others use to reach the server; loopback is always
   *     included
   */
  public CertificateFiles issue(String name, Role role, Path directory, String... hosts)
      throws IOException {
    List<String> names = Stream.concat(LOOPBACK.stream(), Stream.of(hosts)).distinct().toList();
    KeyPair pair = generateEcKey();
    CertificateTemplate template =
        CertificateTemplate.ofTls(new Peer(group, name, role), pair.getPublic(), names);
    return write(CertificateFiles.of(name, directory), template, pair);
  }

  /**
   * Creates a TLS certificate like {@link #issue}, but for a key held by another host.
   *
   * @param key the public key, checked by {@link CertificateRequest#verifiedPublicKey}
   */
  public X509Certificate certifyTlsKey(String name, Role role, PublicKey key, String... hosts)
      throws IOException {
    List<String> names = Stream.concat(LOOPBACK.stream(), Stream.of(hosts)).distinct().toList();
    return issue(CertificateTemplate.ofTls(new Peer(group, name, role), key, names));
  }

  /** Creates a signing certificate for a catalog node's key, which another host holds. */
  public X509Certificate certifySigningKey(String name, PublicKey key) throws IOException {
    return issue(CertificateTemplate.ofSigning(new Peer(group, name, Role.CATALOG), key));
  }

  /**
   * Creates a new Ed25519 key and a signing certificate, valid for a year: {@code NAME-signing.crt}
   * and {@code NAME-signing.key} in the directory. A CATALOG key signs protection records; an
   * OPERATOR key signs grants.
   */
  public CertificateFiles issueSigningKeyAndCert(String name, Role role, Path directory)
      throws IOException {
    KeyPair pair = generateSigningKey();
    CertificateTemplate template =
        CertificateTemplate.ofSigning(new Peer(group, name, role), pair.getPublic());
    return write(CertificateFiles.of(name + SIGNING_SUFFIX, directory), template, pair);
  }

  /**
   * Creates a new key and a certificate that limits an NBD client to these volumes. This client's
   * existing files are replaced.
   *
   * @param volumes maps each volume's name to its {@link
   *     io.backstay.model.VolumeRecord#createdVersion}
   * @param life the certificate's lifetime; the certificate cannot be revoked
   * @throws FileAlreadyExistsException if one of the files exists and does not belong to this
   *     client
   */
  public X509Certificate issueNbdClient(
      String name, Map<String, Long> volumes, Period life, NbdClientTlsFiles to)
      throws IOException {
    CertificateSubject client = new CertificateSubject(new Peer(group, name, Role.CLIENT), volumes);
    to.requireReplaceable(this, client.peer());
    if (!Files.exists(to.directory())) Files.createDirectories(to.directory(), OWNER_ONLY);
    KeyPair pair = generateEcKey();
    X509Certificate issued = issue(CertificateTemplate.ofNbdClient(client, pair.getPublic()), life);
    // Keep this order, so that a retry is accepted after a crash at any step.
    CertificateFiles.writeAtomically(to.ca(), Pem.encode(certificate));
    CertificateFiles.writeAtomically(to.certificate(), Pem.encode(issued));
    CertificateFiles.writeAtomically(to.key(), Pem.encode(pair.getPrivate()));
    return issued;
  }

  private CertificateFiles write(CertificateFiles to, CertificateTemplate template, KeyPair pair)
      throws IOException {
    Files.createDirectories(to.key().toAbsolutePath().getParent());
    X509Certificate issued = issue(template);
    CertificateFiles.writeAtomically(to.key(), Pem.encode(pair.getPrivate()));
    CertificateFiles.writeAtomically(to.certificate(), Pem.encode(issued));
    return to;
  }

  /**
   * Renews the certificate for a year if half of its lifetime has passed or if it does not list
   * these hosts. The key stays the same, so only one file is replaced, and a server that reads both
   * files at any moment gets a matching pair.
   *
   * @param hosts host names and addresses that others use to reach the server, in addition to those
   *     in the certificate
   * @return whether the certificate was renewed
   * @throws IOException if this CA did not issue the certificate in the file
   */
  public boolean renewFileIfDue(Path certificateFile, String... hosts) throws IOException {
    X509Certificate old = readCertificate(certificateFile);
    requireIssuedHere(old, certificateFile);
    Optional<X509Certificate> next = reissueIfDue(old, hosts);
    if (next.isPresent()) CertificateFiles.writeAtomically(certificateFile, Pem.encode(next.get()));
    return next.isPresent();
  }

  /**
   * Issues the certificate that replaces this one, as in {@link #renewFileIfDue}. Also used when a
   * server on another host presents its certificate.
   *
   * @return empty if less than half of the old certificate's lifetime has passed
   */
  public Optional<X509Certificate> reissueIfDue(X509Certificate old, String... hosts)
      throws IOException {
    Instant begin = old.getNotBefore().toInstant();
    Duration life = Duration.between(begin, old.getNotAfter().toInstant());
    CertificateTemplate like = CertificateTemplate.from(old);
    CertificateTemplate wanted = like.withHosts(List.of(hosts));
    return wanted.equals(like) && env.now().isBefore(begin.plus(life.dividedBy(2)))
        ? Optional.empty()
        : Optional.of(issue(wanted));
  }

  /**
   * Whether the file holds a certificate that was issued by this CA, matches the file name, and has
   * its key in the same directory. If not, the certificate must be reissued.
   */
  public boolean isUsableCertificate(Path certificateFile) {
    String base = certificateFile.getFileName().toString().replaceFirst("\\.crt$", "");
    String name =
        base.endsWith(SIGNING_SUFFIX)
            ? base.substring(0, base.length() - SIGNING_SUFFIX.length())
            : base;
    Path keyFile = certificateFile.resolveSibling(base + ".key");
    try {
      X509Certificate issued = readCertificate(certificateFile);
      requireIssuedHere(issued, certificateFile);
      PrivateKey key = Pem.parsePrivateKey(Files.readAllBytes(keyFile), keyFile.toString());
      return PeerUri.peer(issued).name().equals(name) && isKeyPair(key, issued.getPublicKey());
    } catch (IOException | GeneralSecurityException e) {
      return false;
    }
  }

  private static boolean matchesCertificate(PrivateKey key, X509Certificate certificate) {
    try {
      return isKeyPair(key, certificate.getPublicKey());
    } catch (GeneralSecurityException e) {
      return false; // the keys have different types
    }
  }

  private static boolean isKeyPair(PrivateKey key, PublicKey open) throws GeneralSecurityException {
    String algorithm = key.getAlgorithm().equals("EC") ? "SHA256withECDSA" : "Ed25519";
    Signature signature = Signature.getInstance(algorithm);
    signature.initSign(key);
    byte[] signed = signature.sign();
    signature.initVerify(open);
    return signature.verify(signed);
  }

  void requireIssuedHere(X509Certificate issued, Path file) throws IOException {
    try {
      issued.verify(certificate.getPublicKey());
      Peer peer = PeerUri.peer(issued);
      if (!peer.group().equals(group)) {
        throw new CertificateException("it names " + PeerUri.format(peer));
      }
    } catch (GeneralSecurityException e) {
      throw new IOException(
          "%s contains no certificate from the CA of group %s: %s"
              .formatted(file, group, e.getMessage()),
          e);
    }
  }

  /** Whole days until the certificate expires; negative once it has expired. */
  public static long daysUntilExpiry(X509Certificate certificate, Instant now) {
    return Math.floorDiv(
        Duration.between(now, certificate.getNotAfter().toInstant()).toSeconds(),
        Duration.ofDays(1).toSeconds());
  }

  /** The verifier for this group's signatures. */
  public SignatureVerifier signatureVerifier() {
    return new SignatureVerifier(group, certificate);
  }

  private X509Certificate issue(CertificateTemplate template) throws IOException {
    return issue(template, VALIDITY);
  }

  private X509Certificate issue(CertificateTemplate template, Period life) throws IOException {
    Instant now = env.now();
    Instant caEnd = certificate.getNotAfter().toInstant();
    Instant end = notAfter(now, life);
    return template.issue(certificate, key, notBefore(now), end.isBefore(caEnd) ? end : caEnd);
  }

  private static Instant notBefore(Instant now) {
    return now.minus(CLOCK_SKEW);
  }

  private static Instant notAfter(Instant now, Period validity) {
    return now.atOffset(ZoneOffset.UTC).plus(validity).toInstant();
  }

  static X509Certificate readCertificate(Path file) throws IOException {
    return Pem.parseCertificate(Files.readAllBytes(file), file.toString());
  }

  static KeyPair generateEcKey() {
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      KeyPair pair = generator.generateKeyPair();
      return new KeyPair(pair.getPublic(), withPublicKey(pair));
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("every JDK makes P-256 keys", e);
    }
  }

  /**
   * The private key, encoded together with the public key. The JDK omits this optional part, but
   * GnuTLS, which NBD clients use for TLS, cannot read the file without it.
   */
  private static PrivateKey withPublicKey(KeyPair pair)
      throws GeneralSecurityException, IOException {
    PrivateKeyInfo bare = PrivateKeyInfo.getInstance(pair.getPrivate().getEncoded());
    BigInteger secret = ECPrivateKey.getInstance(bare.parsePrivateKey()).getKey();
    SubjectPublicKeyInfo open = SubjectPublicKeyInfo.getInstance(pair.getPublic().getEncoded());
    ECPrivateKey both = new ECPrivateKey(P256_BITS, secret, open.getPublicKeyData(), null);
    byte[] encoded = new PrivateKeyInfo(bare.getPrivateKeyAlgorithm(), both).getEncoded();
    return KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(encoded));
  }

  static KeyPair generateSigningKey() {
    String algorithm = "Ed25519";
    try {
      return KeyPairGenerator.getInstance(algorithm).generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(
          "this JDK unexpectedly cannot generate keys of type " + algorithm, e);
    }
  }
}
