package io.backstay.bucket;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import software.amazon.awssdk.http.urlconnection.UrlConnectionFactory;

/** Opens the SDK's connections. Its own factory ignores {@code https_proxy}. */
final class S3ConnectionFactory implements UrlConnectionFactory {
  static final Duration READ_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

  static {
    // By default, the JDK does not send a password to a proxy that tunnels HTTPS.
    System.getProperties().putIfAbsent("jdk.http.auth.tunneling.disabledSchemes", "");
  }

  private final Optional<SSLSocketFactory> sockets;
  private final Map<String, String> environment;

  /** The JDK reuses a connection only for the same authenticator object. */
  private final Map<WebProxy, Authenticator> authenticators = new ConcurrentHashMap<>();

  /**
   * @param authority PEM certificates to trust instead of the public authorities
   */
  S3ConnectionFactory(Optional<String> authority, Map<String, String> environment) {
    this.sockets = authority.map(S3ConnectionFactory::socketFactory);
    this.environment = environment;
  }

  @Override
  public HttpURLConnection createConnection(URI uri) {
    try {
      Optional<WebProxy> proxy = WebProxy.of(uri, environment);
      var connection =
          (HttpURLConnection)
              uri.toURL().openConnection(proxy.map(WebProxy::proxy).orElse(Proxy.NO_PROXY));
      if (proxy.isPresent())
        connection.setAuthenticator(
            authenticators.computeIfAbsent(proxy.get(), WebProxy::authenticator));
      connection.setConnectTimeout((int) CONNECT_TIMEOUT.toMillis());
      connection.setReadTimeout((int) READ_TIMEOUT.toMillis());
      if (connection instanceof HttpsURLConnection secure)
        sockets.ifPresent(secure::setSSLSocketFactory);
      return connection;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static SSLSocketFactory socketFactory(String pem) {
    try {
      KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
      trusted.load(null, null);
      var text = new ByteArrayInputStream(pem.getBytes(StandardCharsets.US_ASCII));
      for (Certificate certificate :
          CertificateFactory.getInstance("X.509").generateCertificates(text))
        trusted.setCertificateEntry("authority-" + trusted.size(), certificate);
      var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      factory.init(trusted);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, factory.getTrustManagers(), null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalArgumentException("the endpoint's authority is not a PEM certificate", e);
    }
  }
}
