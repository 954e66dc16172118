package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.SuperSector;
import io.backstay.wlog.SuperSectorPair;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Restarts a volume's log after its data was replaced. None of the old log is applied to the new
 * data. The new session is local and starts above all previous lsids. Safe to repeat after a crash.
 */
public final class LogResetter {
  private LogResetter() {}

  /**
   * @param context the volume must be offline; the log device must exist, but need not contain a
   *     log
   * @param sizeBytes size of the volume
   */
  public static void discardLogAndRestart(LogContext context, long sizeBytes) throws IOException {
    try (BlockDevice device =
        context.devices().openExclusive(context.logPath(), CacheMode.DIRECT)) {
      Optional<SuperSector> old = readSuperSector(device);
      LogDecommissioner.deleteState(context);
      CutStore cuts = cuts(context);
      try {
        LogSession session =
            new LogSession(
                cuts.session().number() + 1,
                LogOpener.newSessionUuid(context),
                Optional.empty(),
                Math.max(endLsid(cuts), old.map(LogResetter::endLsid).orElse(0L)));
        cuts.beginSession(session, context.env().now());
        store(context, device, old, session, sizeBytes / LogLayout.SECTOR_BYTES);
      } finally {
        cuts.close();
      }
    }
  }

  private static Optional<SuperSector> readSuperSector(BlockDevice device) throws IOException {
    ByteBuffer head = BufferPool.allocateAligned(SuperSectorPair.HEAD_BYTES);
    device.read(SuperSectorPair.HEAD_OFFSET_BYTES, head);
    try {
      SuperSector found = SuperSectorPair.read(head.flip()).validSector();
      boolean isWhole = found.layout().sizeBytes() <= device.sizeBytes();
      return Optional.of(found)
          .filter(value -> isWhole && value.blockBytes() == LogLayout.LOG_BLOCK);
    } catch (MalformedLogException e) {
      return Optional.empty();
    }
  }

  private static CutStore cuts(LogContext context) throws IOException {
    try {
      return CutStore.open(context.directory(), context.env().random());
    } catch (DamagedCutsException e) {
      CutStore.create(context.directory(), LogOpener.newSessionUuid(context), 0);
      return CutStore.open(context.directory(), context.env().random());
    }
  }

  private static long endLsid(CutStore cuts) {
    return Math.max(
        cuts.session().firstLsid(), cuts.newestOfAnySession().map(Cut::lsid).orElse(0L));
  }

  /** The log after the last checkpoint is never longer than the ring. */
  private static long endLsid(SuperSector old) {
    return old.oldestLsid() + old.ringBlocks();
  }

  private static void store(
      LogContext context,
      BlockDevice device,
      Optional<SuperSector> old,
      LogSession session,
      long volumeSectors)
      throws IOException {
    if (old.isPresent()) {
      SuperSector next = SessionSwitcher.superSectorFor(old.get(), session, context.env());
      LogDevice.open(device).writeSuperSector(next.withVolumeSectors(volumeSectors));
      return;
    }
    LogDevice.format(
        device,
        SuperSector.forEmptyLog(
            LogLayout.forDevice(LogLayout.LOG_BLOCK, device.sizeBytes()),
            context.env().random().nextInt(),
            session.uuid(),
            LogDevice.truncateVolumeName(context.volume()),
            session.firstLsid(),
            volumeSectors));
  }
}
