package io.backstay.host.group;

import io.backstay.client.status.HostProfile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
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
 * them, and a person must readmit the host.
 */
public final class CertificateExpiryCheck {
  private final GroupLayout layout;
  private final GroupConfigFile group;

  public CertificateExpiryCheck(GroupLayout layout, GroupConfigFile group) {
    this.layout = layout;
    this.group = group;
  }

  /**
   * Whole days until a server's certificate expires; empty on the first host, which auto-renews.
   */
  public Optional<Long> daysLeft(String server, Instant now) {
    if (group.isFirstHost() || !group.hasLocalServer(server)) return Optional.empty();
    try {
      return Optional.of(Duration.between(now, expiry(server)).toDays());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * @throws BackstayException if a certificate has expired; the message says how to fix it
   */
  public void requireValid(Instant now) throws IOException, BackstayException {
    if (group.isFirstHost()) return;
    for (ServerRecord server : group.servers()) {
      Instant end = expiry(server.name());
      if (now.isBefore(end)) continue;
      throw ErrorCode.NOT_AUTHORISED
          .exception("this host's certificates have expired")
          .attempted("start the servers on %s".formatted(group.host()))
          .found("the certificate for %s expired at %s".formatted(server.name(), end))
          .next(HostProfile.rejoinInstructions(group.firstHostCatalogNode(), group.host()));
    }
  }

  private Instant expiry(String server) throws IOException {
    Path file = layout.certificatesDirectory().resolve(server + ".crt");
    X509Certificate certificate = CertificateFiles.readCertificate(file);
    return certificate.getNotAfter().toInstant();
  }
}
