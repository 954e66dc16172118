package io.backstay.host.notify;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/**
 * The certificate authorities of the operating system. The packaged Java has its own list, which
 * lacks those that an administrator added.
 */
final class SystemTrustStore {
  private SystemTrustStore() {}

  static SSLSocketFactory socketFactory() throws IOException {
    Optional<Path> bundle =
        Stream.of(
                System.getenv("SSL_CERT_FILE"),
                "/etc/ssl/certs/ca-certificates.crt",
                "/etc/pki/tls/certs/ca-bundle.crt",
                "/etc/ssl/ca-bundle.pem")
            .filter(Objects::nonNull)
            .map(Path::of)
            .filter(Files::isReadable)
            .findFirst();
    if (bundle.isEmpty()) return (SSLSocketFactory) SSLSocketFactory.getDefault();
    try (InputStream in = Files.newInputStream(bundle.get())) {
      KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
      authorities.load(null, null);
      for (Certificate certificate :
          CertificateFactory.getInstance("X.509").generateCertificates(in))
        authorities.setCertificateEntry("ca" + authorities.size(), certificate);
      TrustManagerFactory trust =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(authorities);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot read the certificates in " + bundle.get(), e);
    }
  }
}
