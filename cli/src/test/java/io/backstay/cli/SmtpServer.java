package io.backstay.cli;

import io.backstay.fake.Prerequisites;
import io.backstay.host.notify.NotifySettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** A real mail server, aiosmtpd, which stores what it receives in a Maildir. */
final class SmtpServer implements AutoCloseable {
  private static final String SCRIPT =
      """
      import asyncio, ssl, sys
      from aiosmtpd.handlers import Mailbox
      from aiosmtpd.smtp import SMTP, AuthResult

      class Handler(Mailbox):
          async def handle_RCPT(self, server, session, envelope, address, options):
              if address.startswith("gone@"):
                  return "550 no such user"
              envelope.rcpt_tos.append(address)
              return "250 OK"

      async def serve(mode):
          tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
          tls.load_cert_chain("cert.pem", "key.pem")
          def check(server, session, envelope, mechanism, login):
              return AuthResult(success=login == (b"ann", b"s3cret"), handled=False)
          options = dict(tls_context=tls, auth_required=True, authenticator=check) if mode == "starttls" else {}
          mailbox = Handler("mail")
          server = await asyncio.get_running_loop().create_server(
              lambda: SMTP(mailbox, hostname="localhost", **options), "127.0.0.1", 0, ssl=tls if mode == "implicit" else None)
          print(server.sockets[0].getsockname()[1], flush=True)
          await asyncio.to_thread(sys.stdin.read)

      asyncio.run(serve(sys.argv[1]))
      """;

  private final Path directory;
  private final Process process;
  private final int port;

  /**
   * The certificate is for "localhost". With STARTTLS, the server requires the login ann:s3cret.
   */
  SmtpServer(Path directory, NotifySettings.Tls tls) throws IOException, InterruptedException {
    Prerequisites.requirePrograms("aiosmtpd", "openssl");
    this.directory = Files.createDirectories(directory);
    new ProcessBuilder(
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout key.pem -out cert.pem"
                .split(" "))
        .directory(directory.toFile())
        .start()
        .waitFor();
    process =
        new ProcessBuilder("/usr/bin/python3", "-c", SCRIPT, tls.toString())
            .directory(directory.toFile())
            .redirectError(directory.resolve("log").toFile())
            .start();
    port = Integer.parseInt(process.inputReader().readLine());
  }

  int port() {
    return port;
  }

  Path certificate() {
    return directory.resolve("cert.pem");
  }

  /** All messages, with their headers. */
  String received() throws IOException {
    StringBuilder all = new StringBuilder();
    try (Stream<Path> messages = Files.list(directory.resolve("mail/new"))) {
      for (Path message : messages.toList()) all.append(Files.readString(message));
    }
    return all.toString();
  }

  @Override
  public void close() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }
}
