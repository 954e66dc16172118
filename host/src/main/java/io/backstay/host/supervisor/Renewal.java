package io.backstay.host.supervisor;

import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.seam.Time;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the certificates of the group after half of their lifetime (rule K5). No restart is
 * needed: each process reads the new files when it opens a connection.
 */
final class Renewal {
  /** Renewal starts half a year before expiry, so a day's delay does not matter. */
  static final Duration EVERY = Duration.ofDays(1);

  /** Retry delay after a failure, which is usually caused by a full disk. */
  static final Duration AGAIN_AFTER = Duration.ofMinutes(10);

  private static final Logger LOG = LoggerFactory.getLogger(Renewal.class);

  private final Layout layout;
  private final GroupFile group;
  private final Time time;
  private Instant due = Instant.MIN;

  Renewal(Layout layout, GroupFile group, Time time) {
    this.layout = layout;
    this.group = group;
    this.time = time;
  }

  /** Renews certificates if renewal is due; does not block. */
  void look() {
    Instant now = time.now();
    if (now.isBefore(due)) return;
    try {
      Optional<DirectoryLock> change = DirectoryLock.tryTake(layout.changeLock());
      if (change.isEmpty()) return; // Another command may be writing the certificates.
      try (DirectoryLock held = change.get()) {
        new Setup(layout, time).certificates(group);
      }
      due = now.plus(EVERY);
    } catch (IOException e) {
      due = now.plus(AGAIN_AFTER);
      LOG.error("certificates could not be renewed, retrying at {}: {}", due, e.getMessage());
    }
  }
}
