package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.Session;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Devices.Caching;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.SuperSector;
import io.backstay.wlog.SuperSectors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Restarts a volume's log after its data was replaced (rule P12). None of the old log is applied to
 * the new data. The new session is local and starts above all previous lsids (rule M2). Safe to
 * repeat after a crash.
 */
public final class LogRestart {
  private LogRestart() {}

  /**
   * @param parts the volume must be offline; the log device must exist, but need not contain a log
   * @param sizeBytes size of the volume
   */
  public static void begin(VolumeParts parts, long sizeBytes) throws IOException {
    try (BlockDevice device = parts.devices().openAlone(parts.logPath(), Caching.DIRECT)) {
      Optional<SuperSector> old = known(device);
      AppliedLog.deleteState(parts);
      Cuts cuts = cuts(parts);
      try {
        Session session =
            new Session(
                cuts.session().number() + 1,
                Opening.newSession(parts),
                Optional.empty(),
                Math.max(end(cuts), old.map(LogRestart::end).orElse(0L)));
        cuts.begin(session, parts.time().now());
        store(parts, device, old, session, sizeBytes / LogLayout.SECTOR_BYTES);
      } finally {
        cuts.close();
      }
    }
  }

  private static Optional<SuperSector> known(BlockDevice device) throws IOException {
    ByteBuffer head = BufferPool.aligned(SuperSectors.HEAD_BYTES);
    device.read(SuperSectors.HEAD_OFFSET_BYTES, head);
    try {
      SuperSector found = SuperSectors.read(head.flip()).chosen();
      boolean isWhole = found.layout().sizeBytes() <= device.sizeBytes();
      return Optional.of(found)
          .filter(value -> isWhole && value.blockBytes() == LogLayout.LOG_BLOCK);
    } catch (MalformedLogException e) {
      return Optional.empty();
    }
  }

  private static Cuts cuts(VolumeParts parts) throws IOException {
    try {
      return Cuts.open(parts.directory(), parts.time().random());
    } catch (DamagedCutsException e) {
      Cuts.create(parts.directory(), Opening.newSession(parts), 0);
      return Cuts.open(parts.directory(), parts.time().random());
    }
  }

  private static long end(Cuts cuts) {
    return Math.max(cuts.session().firstLsid(), cuts.last().map(Cut::lsid).orElse(0L));
  }

  /** The log after the last checkpoint is never longer than the ring. */
  private static long end(SuperSector old) {
    return old.oldestLsid() + old.ringBlocks();
  }

  private static void store(
      VolumeParts parts,
      BlockDevice device,
      Optional<SuperSector> old,
      Session session,
      long volumeSectors)
      throws IOException {
    if (old.isPresent()) {
      SuperSector next = SessionSwitch.sector(old.get(), session, parts.time());
      LogDevice.open(device).store(next.withVolumeSectors(volumeSectors));
      return;
    }
    LogDevice.format(
        device,
        SuperSector.format(
            LogLayout.forDevice(LogLayout.LOG_BLOCK, device.sizeBytes()),
            parts.time().random().nextInt(),
            session.uuid(),
            LogDevice.nameFor(parts.volume()),
            session.firstLsid(),
            volumeSectors));
  }
}
