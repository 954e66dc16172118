package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.RunningOperation;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LogDecommissioner;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LoggedVolume;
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
 * Creates a point that contains all client writes before a volume's log is discarded. Needs only
 * the log, so it works even if the data device is lost. The volume is not served in the meantime.
 */
final class FinalPointCreator {
  private static final Logger LOG = LoggerFactory.getLogger(FinalPointCreator.class);

  static final String LABEL = "before-restore";

  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  private final ServerContext context;
  private final LoggedVolumeService logged;

  FinalPointCreator(ServerContext context, LoggedVolumeService logged) {
    this.context = context;
    this.logged = logged;
  }

  /**
   * Blocks until an archive can restore the point.
   *
   * @param archive the archive that must get the point, if that archive receives the log
   * @param isLost whether the volume's data is lost; if so, an unreadable log also counts as lost
   * @return the gid; empty if no archive receives the log, or if the log is lost
   * @throws BackstayException if the log is unreadable although the data exists
   */
  Optional<Long> create(
      RunningOperation operation, VolumeRecord record, String archive, boolean isLost)
      throws BackstayException, IOException, InterruptedException {
    if (!LogDecommissioner.wasShipping(logged.files().logContext(record))) return Optional.empty();
    Optional<LoggedVolume> opened = open(record, isLost);
    if (opened.isEmpty()) return Optional.empty();
    LoggedVolume volume = opened.get();
    WlogSender sender = new WlogSender(context, logged.recordStore(record.volume()), volume);
    Thread sending =
        context.env().startVirtualThread("send the end of the log of " + record.volume(), sender);
    try {
      if (!volume.sessionStatus().isRetainingLog()) return Optional.empty();
      Cut last = lastCut(volume);
      List<String> archives =
          record.archives().contains(archive) ? List.of(archive) : record.archives();
      operation.setStep(
          "waiting for %s to receive all writes".formatted(String.join(" or ", archives)),
          record.sizeBytes());
      while (!isRestorable(record.volume(), last.gid(), archives)) {
        operation.throwIfStopped();
        if (!volume.sessionStatus().isRetainingLog()) return Optional.empty();
        context.env().sleep(POLL_INTERVAL);
      }
      return Optional.of(last.gid());
    } finally {
      sender.stop();
      sending.join();
      volume.stop();
    }
  }

  private Optional<LoggedVolume> open(VolumeRecord record, boolean isLost)
      throws BackstayException, IOException {
    String log = record.log().orElseThrow().path();
    if (context.devices().examine(log).sizeBytes() == 0) return Optional.empty();
    try {
      return Optional.of(LoggedVolume.open(logged.files().logContext(record), true));
    } catch (IOException e) {
      LOG.warn("volume {}: cannot read the most recent writes", record.volume(), e);
      if (isLost || e instanceof MalformedLogException) return Optional.empty();
      throw ErrorCode.WRONG_STATE
          .exception("the volume's log cannot be read")
          .attempted(
              "create a restore point from the current data of %s".formatted(record.volume()))
          .found(String.valueOf(e.getMessage()))
          .next(
              "to restore without the most recent writes, first move %s elsewhere".formatted(log));
    }
  }

  /** Takes the snapshot at the end of the log, unless an earlier attempt already did. */
  private static Cut lastCut(LoggedVolume volume)
      throws BackstayException, IOException, InterruptedException {
    LogSessionStatus history = volume.sessionStatus();
    Optional<Cut> known =
        history.cuts().stream()
            .skip(Math.max(0, history.cuts().size() - 1))
            .filter(cut -> cut.label().equals(Optional.of(LABEL)))
            .filter(cut -> cut.lsid() == volume.logWatermarks().latest())
            .findFirst();
    return known.isPresent()
        ? known.get()
        : volume.takeSnapshot(Optional.of(LABEL), Optional.empty());
  }

  /**
   * @throws BackstayException if all archives have lost the volume, so the point can never arrive
   */
  private boolean isRestorable(String volume, long gid, List<String> archives)
      throws BackstayException, IOException, InterruptedException {
    int lost = 0;
    for (String archive : archives) {
      try {
        Reply reply = context.servers().call(archive, Command.ListPoints.forGid(volume, gid));
        if (reply instanceof Reply.Points found
            && found.points().stream().filter(Point::clean).anyMatch(point -> point.gid() == gid))
          return true;
        boolean isLost =
            reply instanceof Reply.Refused refused
                && refused.error().code() == ErrorCode.UNKNOWN_VOLUME;
        if (isLost) lost++;
      } catch (UnreachableException e) {
        // Retry with this or another archive.
      }
    }
    if (lost == archives.size())
      throw ErrorCode.POINT_NOT_FOUND
          .exception("the archive has lost the volume's points")
          .attempted("restore %s in place".formatted(volume))
          .found("no data for the volume on " + String.join(", ", archives))
          .next("restore from another archive: backstay recover run " + volume);
    return false;
  }
}
