package io.backstay.cli.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.Pem;
import io.backstay.fake.Await;
import io.backstay.fake.FreePorts;
import io.backstay.nbd.NbdTools;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** A real nginx with the configuration that docs/console.md shows. */
final class Nginx implements AutoCloseable {
  private static final Path MANUAL =
      Path.of(System.getProperty("backstay.root", ".."), "docs/console.md");

  private static final String MAIN =
      """
      daemon off;
      master_process off;
      pid nginx.pid;
      events {}
      http {
        access_log access.log;
        client_body_temp_path .;
        proxy_temp_path .;
        fastcgi_temp_path .;
        uwsgi_temp_path .;
        scgi_temp_path .;
        %s
      }
      """;

  private final Path directory;
  private final int port;
  private Process process;

  /** Chooses the port, which the gateways must know before they start. */
  Nginx(Path directory) throws IOException, InterruptedException {
    this.directory = Files.createDirectories(directory);
    port = FreePorts.next();
    NbdTools.run(
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-subj",
        "/CN=backup.test",
        "-addext",
        "subjectAltName=DNS:backup.test,IP:127.0.0.1",
        "-keyout",
        directory.resolve("backstay.key").toString(),
        "-out",
        directory.resolve("backstay.crt").toString());
  }

  /** The address for a {@link Browser}. */
  String url() {
    return "https://backup.test:" + port;
  }

  /** The address for clients that cannot resolve the name. */
  String numericUrl() {
    return "https://127.0.0.1:" + port;
  }

  /** The second gateway is used only while the first one is unreachable. */
  void start(String first, String second) throws IOException {
    String site =
        Files.readString(MANUAL)
            .split("```nginx")[1]
            .split("```")[0]
            .replace("127.0.0.1:8480", first)
            .replace("127.0.0.1:8481", second + " backup")
            .replace("listen 443", "listen 127.0.0.1:" + port)
            .replace("/etc/nginx/", directory + "/");
    Files.writeString(directory.resolve("nginx.conf"), MAIN.formatted(site));
    Path log = directory.resolve("error.log");
    process =
        new ProcessBuilder("nginx", "-p", directory + "/", "-c", "nginx.conf", "-e", "stderr")
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    Await.until(
        "nginx listens", () -> Files.exists(directory.resolve("nginx.pid")) || !process.isAlive());
    assertThat(process.isAlive()).as(Files.readString(log)).isTrue();
  }

  Path accessLog() {
    return directory.resolve("access.log");
  }

  SSLContext trust() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    store.setCertificateEntry(
        "nginx",
        Pem.parseCertificate(Files.readAllBytes(directory.resolve("backstay.crt")), "nginx"));
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  @Override
  public void close() throws InterruptedException {
    if (process != null) process.destroyForcibly().waitFor();
  }
}
