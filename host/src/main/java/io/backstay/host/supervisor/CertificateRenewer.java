package io.backstay.host.supervisor;

import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the certificates of the group after half of their lifetime. No restart is needed: each
 * process reads the new files when it opens a connection.
 */
final class CertificateRenewer {
  /** Renewal starts half a year before expiry, so a day's delay does not matter. */
  static final Duration CHECK_INTERVAL = Duration.ofDays(1);

  /** Retry delay after a failure, which is usually caused by a full disk. */
  static final Duration RETRY_DELAY = Duration.ofMinutes(10);

  private static final Logger LOG = LoggerFactory.getLogger(CertificateRenewer.class);

  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final Env env;
  private Instant due = Instant.MIN;

  CertificateRenewer(GroupLayout layout, GroupConfigFile group, Env env) {
    this.layout = layout;
    this.group = group;
    this.env = env;
  }

  /** Renews certificates if renewal is due; does not block. */
  void renewIfDue() {
    Instant now = env.now();
    if (now.isBefore(due)) return;
    try {
      Optional<DirectoryLock> change = DirectoryLock.tryAcquire(layout.startStopLockFile());
      if (change.isEmpty()) return; // Another command may be writing the certificates.
      try (DirectoryLock held = change.get()) {
        new GroupSetup(layout, env).issueCertificates(group);
      }
      due = now.plus(CHECK_INTERVAL);
    } catch (IOException e) {
      due = now.plus(RETRY_DELAY);
      LOG.error("certificates could not be renewed, retrying at {}: {}", due, e.getMessage());
    }
  }
}
