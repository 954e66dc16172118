package io.backstay.authority;

import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.Names;
import io.backstay.model.OperatorList;
import io.backstay.model.PathPermission;
import io.backstay.model.Role;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertPathValidator;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Arrays;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Checks that data was signed by a member of this group with the required role. The checks, in
 * order: the certificate must name this group, be issued by the group's CA, permit signing, name
 * the required role and be currently valid; then the signature must be correct. Thread-safe.
 */
public final class SignatureVerifier {
  /**
   * The extended key usage of signing certificates (RFC 5280: code signing). Signing and TLS
   * certificates never share a usage, so a server's TLS key cannot sign a grant.
   */
  public static final String SIGNING_USAGE = "1.3.6.1.5.5.7.3.3";

  private final String group;
  private final X509Certificate ca;
  private final Predicate<String> operators;

  public SignatureVerifier(String group, X509Certificate ca) {
    this(group, ca, _ -> true);
  }

  private SignatureVerifier(String group, X509Certificate ca, Predicate<String> operators) {
    this.group = Names.requireValid("group", group);
    this.ca = ca;
    this.operators = operators;
  }

  /**
   * An authority that accepts signatures only from the given operators.
   *
   * @param keys tests a key in the format of {@link PeerUri#keyHash}
   */
  public SignatureVerifier restrictedToOperators(Predicate<String> keys) {
    return new SignatureVerifier(group, ca, keys);
  }

  /**
   * @param caFile PEM of the group's CA
   */
  public static SignatureVerifier load(String group, Path caFile) throws IOException {
    return new SignatureVerifier(
        group, Pem.parseCertificate(Files.readAllBytes(caFile), caFile.toString()));
  }

  /**
   * Returns the record, if the catalog signed it. The record stays valid after the catalog's
   * certificate has expired, because servers continue without the catalog. Only a newer version
   * replaces a record.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public VolumeRecord verifyVolumeRecord(SignedContent signed) throws BackstayException {
    return content(signed, verify(signed, Role.CATALOG), VolumeRecord.class);
  }

  /**
   * Returns the grant, if an operator of this group signed it and it has not expired. The caller
   * must check that the grant is for this operation and has not been used before.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public Grant verifyGrant(SignedContent signed, Instant now) throws BackstayException {
    Grant grant = content(signed, verify(signed, Role.OPERATOR, now), Grant.class);
    if (!grant.group().equals(group)) {
      throw wrongGroup("a grant for group " + grant.group());
    }
    if (!grant.expiry().isAfter(now)) {
      throw verificationError(
          "the grant has expired",
          "it expired at %s; the current time is %s".formatted(grant.expiry(), now),
          "rerun the command to sign a new grant");
    }
    return grant;
  }

  /**
   * Returns the policy, if an operator of this group signed it. Like a record, a policy stays valid
   * after the certificate has expired.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public SharedRetention verifyRetention(SignedContent signed) throws BackstayException {
    SharedRetention shared = content(signed, verify(signed, Role.OPERATOR), SharedRetention.class);
    if (shared.group().equals(group)) return shared;
    throw wrongGroup("a policy for group " + shared.group());
  }

  /**
   * Returns the permission, if an operator of this group signed it. Like a policy, it stays valid
   * after the certificate has expired.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public VmBackupReadPermission verifyVmReadPermission(SignedContent signed)
      throws BackstayException {
    byte[] verified = verify(signed, Role.OPERATOR);
    VmBackupReadPermission access = content(signed, verified, VmBackupReadPermission.class);
    // A retention policy also has a group and volumes, and unknown fields are ignored.
    if (!Arrays.equals(Cbor.write(access), verified))
      throw verificationError(
          "the signed content is not a VmBackupReadPermission", "it has other fields", "");
    if (access.group().equals(group)) return access;
    throw wrongGroup("a permission for group " + access.group());
  }

  /**
   * Returns the permission, if an operator of this group signed it. Like a policy, a permission
   * stays valid after the certificate has expired.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public PathPermission verifyPathPermission(SignedContent signed) throws BackstayException {
    PathPermission paths = content(signed, verify(signed, Role.OPERATOR), PathPermission.class);
    if (paths.group().equals(group)) return paths;
    throw wrongGroup("a permission for group " + paths.group());
  }

  /**
   * Returns the list, if one of the current operators signed it.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public OperatorList verifyOperatorList(SignedContent signed) throws BackstayException {
    OperatorList list = content(signed, verify(signed, Role.OPERATOR), OperatorList.class);
    if (list.group().equals(group)) return list;
    throw wrongGroup("an operator list for group " + list.group());
  }

  /**
   * Returns the token, if a current operator of this group signed it. The caller must check its
   * rights and expiry, and that it was not revoked.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public AccessToken verifyToken(SignedContent signed) throws BackstayException {
    return content(signed, verify(signed, Role.OPERATOR), AccessToken.class);
  }

  /**
   * Returns the list, if one of the current operators signed it.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public CatalogNodeList verifyNodeList(SignedContent signed) throws BackstayException {
    CatalogNodeList list = content(signed, verify(signed, Role.OPERATOR), CatalogNodeList.class);
    if (list.group().equals(group)) return list;
    throw wrongGroup("a list of nodes for group " + list.group());
  }

  /**
   * The newer of a trusted list of nodes and an offered one.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public Optional<CatalogNodeList> newestVerifiedNodeList(
      Optional<CatalogNodeList> known, Optional<SignedContent> offered) throws BackstayException {
    if (offered.isEmpty()) return known;
    // The operator who signed the group's list may have been removed before this server joined.
    if (known.isEmpty())
      return Optional.of(restrictedToOperators(_ -> true).verifyNodeList(offered.get()));
    long version =
        content(offered.get(), offered.get().content().toArray(), CatalogNodeList.class).version();
    return version > known.get().version() ? Optional.of(verifyNodeList(offered.get())) : known;
  }

  /**
   * Checks that a node of the catalog has signed exactly these records.
   *
   * @param expected the proof that matches the records
   * @param known the newest list of nodes that the caller trusts
   * @throws BackstayException not-authorised, wrong-group
   */
  public void verifyCatalog(
      Reply.CatalogRecords records, CatalogDigest expected, Optional<CatalogNodeList> known)
      throws BackstayException {
    if (records.proof().isEmpty())
      throw verificationError(
          "the copy of the catalog is not signed", records.version().toString(), "");
    SignedContent proof = records.proof().get();
    if (!content(proof, verify(proof, Role.CATALOG), CatalogDigest.class).equals(expected))
      throw verificationError(
          "the copy of the catalog does not match its signature", records.version().toString(), "");
    Optional<CatalogNodeList> list = newestVerifiedNodeList(known, records.nodes());
    if (list.isEmpty()) return;
    String key = signerKeyHash(proof);
    if (list.get().nodes().stream().noneMatch(node -> node.signingKey().equals(key)))
      throw verificationError(
          "the copy of the catalog was not signed by one of its nodes",
          "a signature by %s; the nodes are %s"
              .formatted(signer(certificate(proof)).name(), String.join(", ", list.get().names())),
          "");
  }

  /** The signer's key, in the format of {@link PeerUri#keyHash}. Does not check the signature. */
  public static String signerKeyHash(SignedContent signed) throws BackstayException {
    return PeerUri.keyHash(certificate(signed));
  }

  /** Decodes the permission without verifying it, to decide whether to check its signature. */
  public static PathPermission decodePathsUnverified(SignedContent signed)
      throws MalformedFrameException {
    return Cbor.read(signed.content().toArray(), PathPermission.class);
  }

  /**
   * Verifies and returns the content. An expired certificate is accepted.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public byte[] verify(SignedContent signed, Role required) throws BackstayException {
    X509Certificate certificate = certificate(signed);
    return verify(signed, certificate, required, certificate.getNotBefore().toInstant());
  }

  /**
   * Verifies and returns the content. The certificate must be valid now.
   *
   * @throws BackstayException not-authorised, wrong-group
   */
  public byte[] verify(SignedContent signed, Role required, Instant now) throws BackstayException {
    return verify(signed, certificate(signed), required, now);
  }

  private byte[] verify(
      SignedContent signed, X509Certificate certificate, Role required, Instant at)
      throws BackstayException {
    Peer signer = signer(certificate);
    if (!signer.group().equals(group)) {
      throw wrongGroup("a signature of " + PeerUri.format(signer));
    }
    checkIssued(certificate, signer, at);
    checkForSigning(certificate, signer);
    if (signer.role() != required) {
      throw verificationError(
          "signed by " + PeerUri.format(signer) + ", which is not authorised to sign this",
          "role " + signer.role().externalName() + ", expected role " + required.externalName(),
          "");
    }
    if (required == Role.OPERATOR && !operators.test(PeerUri.keyHash(certificate)))
      throw verificationError(
          "this server does not recognise the operator",
          "a signature by %s, who was removed, or whose key has changed since this host joined"
              .formatted(PeerUri.format(signer)),
          "approve a removed operator's policy again with 'backstay policy set NAME --keep RULE'. If the operator has a new key, invite this host again: backstay host invite HOST");
    byte[] content = signed.content().toArray();
    checkSignature(signed, content, certificate, signer);
    return content;
  }

  private static X509Certificate certificate(SignedContent signed) throws BackstayException {
    try {
      return Pem.Der.parseCertificate(signed.certificate().toArray());
    } catch (CertificateException e) {
      throw verificationError("the signer's certificate cannot be read", e.getMessage(), "");
    }
  }

  private static Peer signer(X509Certificate certificate) throws BackstayException {
    try {
      return PeerUri.peer(certificate);
    } catch (CertificateException e) {
      throw verificationError(
          "the signer's certificate does not identify a peer", e.getMessage(), "");
    }
  }

  private void checkIssued(X509Certificate certificate, Peer signer, Instant at)
      throws BackstayException {
    try {
      PKIXParameters parameters = new PKIXParameters(Set.of(new TrustAnchor(ca, null)));
      parameters.setRevocationEnabled(false);
      parameters.setDate(Date.from(at));
      CertPathValidator.getInstance("PKIX")
          .validate(
              CertificateFactory.getInstance("X.509").generateCertPath(List.of(certificate)),
              parameters);
    } catch (CertPathValidatorException e) {
      throw verificationError(
          "the certificate of "
              + PeerUri.format(signer)
              + " is not valid under this group's CA at "
              + at,
          e.getMessage(),
          "");
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every JDK validates PKIX paths", e);
    }
  }

  private static void checkForSigning(X509Certificate certificate, Peer signer)
      throws BackstayException {
    try {
      List<String> usages = certificate.getExtendedKeyUsage();
      if (usages != null && usages.contains(SIGNING_USAGE)) return;
      throw verificationError(
          "the certificate of " + PeerUri.format(signer) + " is not a signing certificate",
          "extended key usages " + usages,
          "sign with the signing key, not the TLS key");
    } catch (CertificateException e) {
      throw verificationError("the signer's certificate cannot be read", e.getMessage(), "");
    }
  }

  private static void checkSignature(
      SignedContent signed, byte[] content, X509Certificate certificate, Peer signer)
      throws BackstayException {
    boolean right;
    try {
      Signature signature = Signature.getInstance(signatureAlgorithm(certificate.getPublicKey()));
      signature.initVerify(certificate.getPublicKey());
      signature.update(content);
      right = signature.verify(signed.signature().toArray());
    } catch (GeneralSecurityException e) {
      throw verificationError(
          "the signature of " + PeerUri.format(signer) + " cannot be read", "" + e, "");
    }
    if (!right) {
      throw verificationError(
          "the signature of " + PeerUri.format(signer) + " is wrong",
          "it does not match these %d bytes".formatted(content.length),
          "");
    }
  }

  /** The JCA name of the signature algorithm for this key. */
  public static String signatureAlgorithm(PublicKey key) throws GeneralSecurityException {
    return switch (key.getAlgorithm()) {
      case "EC" -> "SHA256withECDSA";
      case "EdDSA", "Ed25519" -> "Ed25519";
      default -> throw new GeneralSecurityException("cannot sign with the key " + key);
    };
  }

  private static <T> T content(SignedContent signed, byte[] verified, Class<T> type)
      throws BackstayException {
    try {
      return Cbor.read(verified, type);
    } catch (MalformedFrameException e) {
      throw verificationError(
          "the signed content is not a " + type.getSimpleName(),
          "%s, in %d bytes".formatted(e.getMessage(), signed.content().size()),
          "");
    }
  }

  private BackstayException wrongGroup(String found) {
    return ErrorCode.WRONG_GROUP
        .exception("the signed content belongs to another group")
        .attempted("to check a signature")
        .found(found + ", but this is group " + group);
  }

  private static BackstayException verificationError(String message, String found, String next) {
    return ErrorCode.NOT_AUTHORISED
        .exception(message)
        .attempted("to check a signature")
        .found(found)
        .next(next);
  }
}
