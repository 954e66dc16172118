package io.backstay.authority;

import io.backstay.model.Bytes;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.SharedRetention;
import io.backstay.model.SignedContent;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;

/** Signs with a signing key of the group; {@link SignatureVerifier} verifies the signatures. */
public final class Signer {
  private final PrivateKey key;
  private final X509Certificate certificate;

  public Signer(PrivateKey key, X509Certificate certificate) {
    this.key = key;
    this.certificate = certificate;
  }

  /**
   * @throws IOException if a file cannot be read; the message names it
   */
  public static Signer load(Path keyFile, Path certificateFile) throws IOException {
    return new Signer(
        Pem.parsePrivateKey(Files.readAllBytes(keyFile), keyFile.toString()),
        Pem.parseCertificate(Files.readAllBytes(certificateFile), certificateFile.toString()));
  }

  /** Signs a record; used by the catalog. */
  public SignedContent sign(VolumeRecord record) {
    return sign(Cbor.write(record));
  }

  /** Signs the grant for a step that destroys data; used by operators. */
  public SignedContent sign(Grant grant) {
    return sign(Cbor.write(grant));
  }

  /** Signs a retention policy; used by operators. */
  public SignedContent sign(SharedRetention retention) {
    return sign(Cbor.write(retention));
  }

  /** Signs the paths that a volume may use; used by operators. */
  public SignedContent sign(PathPermission permission) {
    return sign(Cbor.write(permission));
  }

  /** Signs the permission to read virtual machines; used by operators. */
  public SignedContent sign(VmBackupReadPermission access) {
    return sign(Cbor.write(access));
  }

  public SignedContent sign(byte[] content) {
    try {
      Signature signature =
          Signature.getInstance(SignatureVerifier.signatureAlgorithm(certificate.getPublicKey()));
      signature.initSign(key);
      signature.update(content);
      return new SignedContent(
          Bytes.of(content), Bytes.of(signature.sign()), Bytes.of(Pem.Der.encode(certificate)));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(
          "the key does not match the certificate of " + certificate.getSubjectX500Principal(), e);
    }
  }

  public X509Certificate certificate() {
    return certificate;
  }
}
