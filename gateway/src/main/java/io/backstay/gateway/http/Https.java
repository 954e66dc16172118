package io.backstay.gateway.http;

import io.backstay.authority.WebCertificate;
import io.backstay.model.WebAddress;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import org.eclipse.jetty.http.HttpVersion;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** TLS for the console. A renewed certificate is picked up without a restart. */
final class Https {
  private static final Duration RELOAD_EVERY = Duration.ofSeconds(10);

  /** The key store exists only in memory, so it needs no real password. */
  private static final String PASSWORD = "";

  private static final Logger LOG = LoggerFactory.getLogger(Https.class);

  private final WebAddress.Tls files;
  private final Time time;
  private final SslContextFactory.Server context = new SslContextFactory.Server();
  private WebCertificate current;
  private String lastTrouble = "";

  /**
   * @throws IOException if the files cannot be used
   */
  Https(WebAddress.Tls files, Time time) throws IOException {
    this.files = files;
    this.time = time;
    this.current = WebCertificate.read(files);
    context.setKeyStore(store(current));
    context.setKeyStorePassword(PASSWORD);
    context.setRenegotiationAllowed(false);
  }

  SslConnectionFactory connections() {
    return new SslConnectionFactory(context, HttpVersion.HTTP_1_1.asString());
  }

  /** Starts to reload the certificate regularly. */
  PeriodicTask followRenewals() {
    return new PeriodicTask(time, "reload the console's certificate", RELOAD_EVERY, this::reload)
        .start();
  }

  /** Keeps the current certificate if the files are unusable, as in the middle of a renewal. */
  void reload() {
    try {
      WebCertificate next = WebCertificate.read(files);
      lastTrouble = "";
      if (next.chain().equals(current.chain())) return;
      KeyStore store = store(next);
      context.reload(factory -> factory.setKeyStore(store));
      current = next;
      LOG.info("the console has a new certificate: {}", next);
    } catch (Exception e) {
      if (!e.toString().equals(lastTrouble))
        LOG.warn("the console keeps its current certificate: {}", e.getMessage());
      lastTrouble = e.toString();
    }
  }

  private static KeyStore store(WebCertificate certificate) throws IOException {
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      store.setKeyEntry(
          "console",
          certificate.key(),
          PASSWORD.toCharArray(),
          certificate.chain().toArray(X509Certificate[]::new));
      return store;
    } catch (GeneralSecurityException e) {
      throw new IOException("the console's certificate cannot be used: " + e.getMessage(), e);
    }
  }
}
