package io.backstay.host.group;

import io.backstay.client.status.Host;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * The certificates of a joined host. If they expired while the host was offline, no server accepts
 * them, and a person must readmit the host (rules N5, N6).
 */
public record MachineCertificates(Layout layout, GroupFile group) {
  /**
   * Whole days until a server's certificate expires; empty on the first host, which auto-renews.
   */
  public Optional<Long> daysLeft(String server, Instant now) {
    if (group.isOfFirstHost() || !group.has(server)) return Optional.empty();
    try {
      return Optional.of(Duration.between(now, end(server)).toDays());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * @throws RefusedException if a certificate has expired; the message says how to fix it
   */
  public void requireValid(Instant now) throws IOException, RefusedException {
    if (group.isOfFirstHost()) return;
    for (ServerRecord server : group.servers()) {
      Instant end = end(server.name());
      if (now.isBefore(end)) continue;
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_AUTHORISED, "this host's certificates have expired")
              .attempted("start the servers on %s".formatted(group.node()))
              .found("the certificate for %s expired at %s".formatted(server.name(), end))
              .next(Host.inviteAgain(group.catalog(), group.node())));
    }
  }

  private Instant end(String server) throws IOException {
    Path file = layout.certificates().resolve(server + ".crt");
    X509Certificate certificate = CertificateFiles.readCertificate(file);
    return certificate.getNotAfter().toInstant();
  }
}
