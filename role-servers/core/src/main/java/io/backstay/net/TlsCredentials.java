package io.backstay.net;

import io.backstay.authority.Pem;
import io.backstay.model.Names;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.Objects;

/**
 * The certificate of a process, and the CA that it uses to verify peers. Changed files are
 * reloaded, so a renewed certificate needs no restart.
 *
 * @param certificate PEM
 * @param key PEM, PKCS#8
 * @param ca PEM: the only issuer that is trusted
 */
public record TlsCredentials(String group, Path certificate, Path key, Path ca) {
  public TlsCredentials {
    Names.requireValid("group", group);
    Objects.requireNonNull(certificate, "certificate");
    Objects.requireNonNull(key, "key");
    Objects.requireNonNull(ca, "ca");
  }

  /** A value that changes whenever one of the files changes. */
  String changeStamp() throws IOException {
    return changeStamp(certificate) + changeStamp(key) + changeStamp(ca);
  }

  private static String changeStamp(Path file) throws IOException {
    BasicFileAttributes info = Files.readAttributes(file, BasicFileAttributes.class);
    return "%s %d %s;".formatted(info.lastModifiedTime(), info.size(), info.fileKey());
  }

  X509Certificate readCertificate() throws IOException {
    return Pem.parseCertificate(Files.readAllBytes(certificate), certificate.toString());
  }

  X509Certificate readCa() throws IOException {
    return Pem.parseCertificate(Files.readAllBytes(ca), ca.toString());
  }

  PrivateKey readKey() throws IOException {
    return Pem.parsePrivateKey(Files.readAllBytes(key), key.toString());
  }
}
