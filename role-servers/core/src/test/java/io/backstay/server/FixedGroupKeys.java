package io.backstay.server;

import io.backstay.authority.PeerUri;
import io.backstay.authority.SignatureVerifier;
import io.backstay.authority.Signer;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Arrays;
import java.util.Date;
import java.util.HashMap;
import java.util.Map;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/**
 * A CA with its two signing certificates. They are identical in every process, because all use
 * Ed25519, whose signatures are deterministic and have a fixed length.
 */
public final class FixedGroupKeys {
  public static final String GROUP = "sim";
  private static final Instant FROM = Instant.parse("2020-01-01T00:00:00Z");
  private static final Instant UNTIL = Instant.parse("2049-01-01T00:00:00Z");
  private static final X500Name CA_NAME = new X500Name("CN=CA of simulations");

  private static final int CHECKED_MAX = 1000;

  private final SignatureVerifier signatureVerifier;
  private final Signer catalogSigner;
  private final Signer operatorSigner;
  private final Map<SignedContent, VolumeRecord> checked = new HashMap<>();

  public FixedGroupKeys() {
    try {
      KeyPair ca = pair(1);
      signatureVerifier = new SignatureVerifier(GROUP, authorityOf(ca));
      catalogSigner = signer(ca, 2, new Peer(GROUP, "c0", Role.CATALOG));
      operatorSigner = signer(ca, 3, new Peer(GROUP, "operator", Role.OPERATOR));
    } catch (GeneralSecurityException | OperatorCreationException | IOException e) {
      throw new IllegalStateException("no keys for a simulation", e);
    }
  }

  public SignatureVerifier signatureVerifier() {
    return signatureVerifier;
  }

  /**
   * Verifies each catalog record only once. Otherwise, signatures would take a third of a world's
   * run time.
   */
  public RecordVerifier recordVerifier() {
    return signed -> {
      VolumeRecord known = checked.get(signed);
      if (known != null) return known;
      VolumeRecord record = signatureVerifier.verifyVolumeRecord(signed);
      if (checked.size() >= CHECKED_MAX) checked.clear();
      checked.put(signed, record);
      return record;
    };
  }

  public Signer catalogSigner() {
    return catalogSigner;
  }

  public Signer operatorSigner() {
    return operatorSigner;
  }

  private static Signer signer(KeyPair ca, int number, Peer peer)
      throws GeneralSecurityException, OperatorCreationException, IOException {
    KeyPair own = pair(number);
    JcaX509v3CertificateBuilder builder = builder(number, new X500Name("CN=" + peer.name()), own);
    builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(false));
    builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature));
    builder.addExtension(
        Extension.extendedKeyUsage, true, new ExtendedKeyUsage(KeyPurposeId.id_kp_codeSigning));
    builder.addExtension(
        Extension.subjectAlternativeName,
        false,
        new GeneralNames(
            new GeneralName(GeneralName.uniformResourceIdentifier, PeerUri.format(peer))));
    return new Signer(own.getPrivate(), signed(builder, ca));
  }

  private static X509Certificate authorityOf(KeyPair ca)
      throws GeneralSecurityException, OperatorCreationException, IOException {
    JcaX509v3CertificateBuilder builder = builder(1, CA_NAME, ca);
    builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
    builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
    return signed(builder, ca);
  }

  private static JcaX509v3CertificateBuilder builder(int serial, X500Name subject, KeyPair pair) {
    return new JcaX509v3CertificateBuilder(
        CA_NAME,
        BigInteger.valueOf(serial),
        Date.from(FROM),
        Date.from(UNTIL),
        subject,
        pair.getPublic());
  }

  private static X509Certificate signed(JcaX509v3CertificateBuilder builder, KeyPair ca)
      throws GeneralSecurityException, OperatorCreationException {
    return new JcaX509CertificateConverter()
        .getCertificate(
            builder.build(new JcaContentSignerBuilder("Ed25519").build(ca.getPrivate())));
  }

  private static KeyPair pair(int number) throws GeneralSecurityException {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("Ed25519");
    generator.initialize(255, new DeterministicRandom(number));
    return generator.generateKeyPair();
  }

  /** A deterministic generator, for keys that protect nothing. */
  private static final class DeterministicRandom extends SecureRandom {
    private static final long serialVersionUID = 1L;
    private final byte value;

    private DeterministicRandom(int number) {
      value = (byte) number;
    }

    @Override
    public void nextBytes(byte[] bytes) {
      Arrays.fill(bytes, value);
    }
  }
}
