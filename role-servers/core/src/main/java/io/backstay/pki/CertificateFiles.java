package io.backstay.pki;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.device.AtomicFiles;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.Objects;

/**
 * The files of a certificate and its key.
 *
 * @param certificate PEM
 * @param key PEM, PKCS#8, readable by its owner only
 */
public record CertificateFiles(Path certificate, Path key) {
  private static final String CERTIFICATE = ".crt";

  public CertificateFiles {
    Objects.requireNonNull(certificate, "certificate");
    Objects.requireNonNull(key, "key");
  }

  /** The files {@code NAME.crt} and {@code NAME.key} in the directory. */
  static CertificateFiles of(String name, Path directory) {
    return new CertificateFiles(
        directory.resolve(name + CERTIFICATE), directory.resolve(name + ".key"));
  }

  /** Reads a certificate from a directory that the server user can modify. Follows no link. */
  public static X509Certificate readCertificate(Path file) throws IOException {
    return Pem.parseCertificate(AtomicFiles.readUntrusted(file), file.toString());
  }

  /** Like {@link #readCertificate}, for a private key. */
  public static PrivateKey readKey(Path file) throws IOException {
    return Pem.parsePrivateKey(AtomicFiles.readUntrusted(file), file.toString());
  }

  /**
   * Replaces a server's certificate with one that a CA on another host has renewed for the same
   * key.
   *
   * @param ca certificate of that CA
   * @param renewed PEM
   * @throws BackstayException {@code bad-input} if the new certificate is not a valid replacement
   */
  public static void installRenewed(Path certificate, Path ca, byte[] renewed)
      throws BackstayException, IOException {
    X509Certificate old =
        Pem.parseCertificate(Files.readAllBytes(certificate), certificate.toString());
    X509Certificate next = Pem.parseCertificate(renewed, "the renewed certificate");
    try {
      next.verify(Pem.parseCertificate(Files.readAllBytes(ca), ca.toString()).getPublicKey());
      boolean isNext =
          next.getPublicKey().equals(old.getPublicKey())
              && PeerUri.peer(next).equals(PeerUri.peer(old))
              && next.getNotAfter().after(old.getNotAfter());
      if (!isNext)
        throw invalidRenewalError(
            old, "it was issued to %s".formatted(next.getSubjectX500Principal()));
    } catch (GeneralSecurityException e) {
      throw invalidRenewalError(old, e.getMessage());
    }
    writeAtomically(certificate, renewed);
  }

  private static BackstayException invalidRenewalError(X509Certificate old, String found) {
    return ErrorCode.BAD_INPUT
        .exception("this certificate is not a valid replacement for the current one")
        .attempted("renew the certificate of %s".formatted(old.getSubjectX500Principal()))
        .found(found);
  }

  /**
   * Replaces a file atomically: a crash leaves either the complete old file or the complete new
   * one. Certificates are world-readable; keys are readable only by their owner.
   */
  public static void writeAtomically(Path file, byte[] content) throws IOException {
    String mode = file.toString().endsWith(CERTIFICATE) ? "rw-r--r--" : "rw-------";
    AtomicFiles.replace(file, content, PosixFilePermissions.fromString(mode));
  }
}
