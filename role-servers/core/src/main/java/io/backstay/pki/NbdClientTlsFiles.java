package io.backstay.pki;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.Optional;

/**
 * The TLS files of an NBD client. They are stored in a dedicated directory under the names that
 * libnbd ({@code tls-certificates}), nbdkit and QEMU ({@code tls-creds-x509}) expect:
 *
 * <pre>
 * ca-cert.pem       certificate of the group's CA, to check the server
 * client-cert.pem   name of the client and the volumes that it may use
 * client-key.pem    PKCS#8; gives access to these volumes
 * </pre>
 */
public record NbdClientTlsFiles(Path directory) {
  public Path ca() {
    return directory.resolve("ca-cert.pem");
  }

  public Path certificate() {
    return directory.resolve("client-cert.pem");
  }

  public Path key() {
    return directory.resolve("client-key.pem");
  }

  /**
   * Checks that existing files belong to this CA and this client, so that they may be replaced.
   *
   * @throws FileAlreadyExistsException if the files belong to another CA or client
   */
  void requireReplaceable(CertificateAuthority authority, Peer client) throws IOException {
    byte[] own = Pem.encode(authority.certificate());
    if (Files.exists(ca()) && !Arrays.equals(Files.readAllBytes(ca()), own)) {
      throw alreadyExists(ca(), "it is the certificate of a different CA");
    }
    if (Files.exists(certificate())) {
      Optional<String> other = findMismatch(authority, client);
      if (other.isPresent()) throw alreadyExists(certificate(), other.get());
    } else if (Files.exists(key())) {
      throw alreadyExists(key(), "it is a key without its certificate");
    }
  }

  /** Why the existing certificate does not belong to this client; empty if it does belong. */
  private Optional<String> findMismatch(CertificateAuthority authority, Peer client) {
    try {
      X509Certificate old = CertificateAuthority.readCertificate(certificate());
      authority.requireIssuedHere(old, certificate());
      Peer named = PeerUri.peer(old);
      return named.equals(client)
          ? Optional.empty()
          : Optional.of("it belongs to " + PeerUri.format(named));
    } catch (IOException | CertificateException e) {
      return Optional.of(e.getMessage());
    }
  }

  private static FileAlreadyExistsException alreadyExists(Path file, String reason) {
    return new FileAlreadyExistsException(file.toString(), null, reason);
  }
}
