package io.backstay.gateway.http;

import io.backstay.authority.WebCertificate;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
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
final class ReloadingTlsContext {
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(10);

  /** The key store exists only in memory, so it needs no real password. */
  private static final String PASSWORD = "";

  private static final Logger LOG = LoggerFactory.getLogger(ReloadingTlsContext.class);

  private final ConsoleEndpoint.Tls files;
  private final Env env;
  private final SslContextFactory.Server context = new SslContextFactory.Server();
  private WebCertificate current;
  private String lastError = "";

  /**
   * @throws IOException if the files cannot be used
   */
  ReloadingTlsContext(ConsoleEndpoint.Tls files, Env env) throws IOException {
    this.files = files;
    this.env = env;
    this.current = WebCertificate.read(files);
    context.setKeyStore(keyStore(current));
    context.setKeyStorePassword(PASSWORD);
    context.setRenegotiationAllowed(false);
  }

  SslConnectionFactory connectionFactory() {
    return new SslConnectionFactory(context, HttpVersion.HTTP_1_1.asString());
  }

  /** Starts to reload the certificate regularly. */
  PeriodicTask startReloading() {
    return new PeriodicTask(env, "reload the console's certificate", RELOAD_INTERVAL, this::reload)
        .start();
  }

  /** Keeps the current certificate if the files are unusable, as in the middle of a renewal. */
  void reload() {
    try {
      WebCertificate next = WebCertificate.read(files);
      lastError = "";
      if (next.chain().equals(current.chain())) return;
      KeyStore store = keyStore(next);
      context.reload(factory -> factory.setKeyStore(store));
      current = next;
      LOG.info("the console has a new certificate: {}", next);
    } catch (Exception e) {
      if (!e.toString().equals(lastError))
        LOG.warn("the console keeps its current certificate: {}", e.getMessage());
      lastError = e.toString();
    }
  }

  private static KeyStore keyStore(WebCertificate certificate) throws IOException {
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
