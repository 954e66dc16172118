package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.AppliedLog;
import io.backstay.storage.log.LogHistory;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.backstay.wlog.MalformedLogException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates a point that contains all client writes before a volume's log is discarded (rule P12).
 * Needs only the log, so it works even if the data device is lost. The volume is not served in the
 * meantime.
 */
record FinalPoint(RoleParts parts, LoggedVolumes logged) {
  private static final Logger LOG = LoggerFactory.getLogger(FinalPoint.class);

  static final String LABEL = "before-restore";

  private static final Duration LOOK = Duration.ofMillis(200);

  /**
   * Blocks until an archive can restore the point.
   *
   * @param archive the archive that must get the point, if that archive receives the log
   * @param isLost whether the volume's data is lost; if so, an unreadable log also counts as lost
   * @return the gid; empty if no archive receives the log, or if the log is lost
   * @throws RefusedException if the log is unreadable although the data exists
   */
  Optional<Long> keep(
      RunningOperation operation, ProtectionRecord record, String archive, boolean isLost)
      throws RefusedException, IOException, InterruptedException {
    if (!AppliedLog.isFollowed(logged.files().of(record))) return Optional.empty();
    Optional<LoggedVolume> opened = open(record, isLost);
    if (opened.isEmpty()) return Optional.empty();
    LoggedVolume volume = opened.get();
    WlogSender sender = new WlogSender(parts, logged.records(record.volume()), volume);
    Thread sending = parts.time().fork("send the end of the log of " + record.volume(), sender);
    try {
      if (!volume.history().isProtected()) return Optional.empty();
      Cut last = last(volume);
      List<String> archives =
          record.archives().contains(archive) ? List.of(archive) : record.archives();
      operation.step(
          "waiting for %s to receive all writes".formatted(String.join(" or ", archives)),
          record.sizeBytes());
      while (!isRestorable(record.volume(), last.gid(), archives)) {
        operation.checkpoint();
        if (!volume.history().isProtected()) return Optional.empty();
        parts.time().sleep(LOOK);
      }
      return Optional.of(last.gid());
    } finally {
      sender.stop();
      sending.join();
      volume.stop();
    }
  }

  private Optional<LoggedVolume> open(ProtectionRecord record, boolean isLost)
      throws RefusedException, IOException {
    String log = record.log().orElseThrow().path();
    if (parts.devices().examine(log).sizeBytes() == 0) return Optional.empty();
    try {
      return Optional.of(LoggedVolume.open(logged.files().of(record), true));
    } catch (IOException e) {
      LOG.warn("volume {}: cannot read the most recent writes", record.volume(), e);
      if (isLost || e instanceof MalformedLogException) return Optional.empty();
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the volume's log cannot be read")
              .attempted(
                  "create a restore point from the current data of %s".formatted(record.volume()))
              .found(String.valueOf(e.getMessage()))
              .next(
                  "to restore without the most recent writes, first move %s elsewhere"
                      .formatted(log)));
    }
  }

  /** Takes the snapshot at the end of the log, unless an earlier attempt already did. */
  private static Cut last(LoggedVolume volume)
      throws RefusedException, IOException, InterruptedException {
    LogHistory history = volume.history();
    Optional<Cut> known =
        history.cuts().stream()
            .skip(Math.max(0, history.cuts().size() - 1))
            .filter(cut -> cut.label().equals(Optional.of(LABEL)))
            .filter(cut -> cut.lsid() == volume.position().latest())
            .findFirst();
    return known.isPresent() ? known.get() : volume.snapshot(Optional.of(LABEL), Optional.empty());
  }

  /**
   * @throws RefusedException if all archives have lost the volume, so the point can never arrive
   */
  private boolean isRestorable(String volume, long gid, List<String> archives)
      throws RefusedException, IOException, InterruptedException {
    int lost = 0;
    for (String archive : archives) {
      try {
        Reply reply = parts.servers().call(archive, Command.ListPoints.of(volume, gid));
        if (reply instanceof Reply.Points found
            && found.points().stream().filter(Point::clean).anyMatch(point -> point.gid() == gid))
          return true;
        boolean isLost =
            reply instanceof Reply.Refused refused
                && refused.refusal().code() == RefusalCode.UNKNOWN_VOLUME;
        if (isLost) lost++;
      } catch (UnreachableException e) {
        // Retry with this or another archive.
      }
    }
    if (lost == archives.size())
      throw new RefusedException(
          Refusal.of(RefusalCode.POINT_NOT_FOUND, "the archive has lost the volume's points")
              .attempted("restore %s in place".formatted(volume))
              .found("no data for the volume on " + String.join(", ", archives))
              .next("restore from another archive: backstay recover run " + volume));
    return false;
  }
}
