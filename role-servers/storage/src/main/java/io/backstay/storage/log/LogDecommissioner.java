package io.backstay.storage.log;

import io.backstay.metadata.MirroredFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.platform.Directory;
import io.backstay.platform.SharedMemory;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Applies and deletes the log of a volume that is being removed. */
public final class LogDecommissioner {
  private LogDecommissioner() {}

  /**
   * Applies the whole log. When this returns, all acknowledged writes are durable on the data
   * device, and the log is not needed any more.
   *
   * @throws LossNotAcceptedException if acknowledged writes may be lost
   * @throws IOException if a device fails; the log is kept
   */
  public static void applyAll(LogContext context) throws IOException, InterruptedException {
    LoggedVolume.open(context, false).stop();
  }

  /** Whether there is nothing to apply: the volume stopped cleanly, or its log is already gone. */
  public static boolean isFullyApplied(LogContext context) throws IOException {
    return LogOpener.stateFile(context)
        .load()
        .map(SavedTailState::closed)
        .orElse(isMissing(context.directory()));
  }

  /** Whether the volume has been served, and was then stopped cleanly or its host rebooted. */
  public static boolean wasStoppedOrRebooted(LogContext context) throws IOException {
    Optional<SavedTailState> state = LogOpener.stateFile(context).load();
    return state.isPresent()
        && (state.get().closed() || !state.get().bootId().equals(context.memories().bootId()));
  }

  /** A number that increases when a stopped volume is opened; 0 if it has never been served. */
  public static long readOpenGeneration(LogContext context) throws IOException {
    return LogOpener.stateFile(context).load().map(SavedTailState::generation).orElse(0L);
  }

  /** Whether the log device contains this volume's log, even if other files are lost. */
  public static boolean isLogOfThisVolume(LogContext context) throws IOException {
    return readSuperSector(context)
        .filter(sector -> sector.name().equals(LogDevice.truncateVolumeName(context.volume())))
        .isPresent();
  }

  /** Whether the log device exists and holds a complete log. Individual packs may be damaged. */
  public static boolean hasCompleteLog(LogContext context) throws IOException {
    return readSuperSector(context).isPresent();
  }

  private static Optional<SuperSector> readSuperSector(LogContext context) throws IOException {
    if (context.devices().examine(context.logPath()).sizeBytes() < LogDevice.BYTES_MIN)
      return Optional.empty();
    try (BlockDevice device = context.devices().openReadOnly(context.logPath())) {
      return Optional.of(LogDevice.open(device).superSector());
    } catch (MalformedLogException e) {
      return Optional.empty();
    }
  }

  /**
   * Brings the data device up to date after the log was lost. The last acknowledged writes are
   * still in the tail, unless the host has rebooted.
   *
   * @return false if acknowledged writes may be missing
   */
  public static boolean recoverWithoutLog(LogContext context) throws IOException {
    Optional<SavedTailState> state = LogOpener.stateFile(context).load();
    if (state.isEmpty()) return false;
    if (state.get().closed()) return true;
    if (!state.get().bootId().equals(context.memories().bootId())) return false;
    Optional<SharedMemory> shared = context.memories().openSegment(state.get().tail());
    if (shared.isEmpty()) return false;
    try (BlockDevice data = context.devices().openExclusive(context.dataPath(), CacheMode.CACHED)) {
      TailMemory memory = TailMemory.open(shared.get());
      TailMemory.RecoveredState recoveredState = memory.recover();
      // Without the log, data lost in a failed flush cannot be rewritten.
      if (recoveredState.flushMarks().contains(TailMemory.UnconfirmedFlushFlag.DATA)) return false;
      for (TailEntry entry : recoveredState.entries()) memory.checkData(entry);
      for (TailEntry entry : recoveredState.entries()) LogApplier.apply(memory, data, entry);
      data.flush();
      return true;
    } catch (TailDamagedException e) {
      return false;
    }
  }

  /** Whether the log was being sent to an archive when the volume was last served. */
  public static boolean wasShipping(LogContext context) throws IOException {
    try {
      return !CutStore.open(context.directory(), context.env().random()).session().isLocal();
    } catch (DamagedCutsException e) {
      return false;
    }
  }

  /**
   * Whether {@link #deleteTailAndStateFiles} has started, which implies that the log was fully
   * applied.
   */
  private static boolean isMissing(Directory directory) throws IOException {
    return !directory.exists(LoggedVolume.CUTS_FILE);
  }

  /**
   * Deletes the log's auxiliary files and its tail. Safe to repeat after a crash, because the file
   * that marks the log as applied is deleted last.
   */
  public static void deleteTailAndStateFiles(LogContext context) throws IOException {
    Directory directory = context.directory();
    directory.delete(LoggedVolume.CUTS_FILE);
    directory.sync();
    deleteState(context);
  }

  /** Deletes the tail first, because the state file holds the tail's name. */
  static void deleteState(LogContext context) throws IOException {
    Optional<SavedTailState> state = LogOpener.stateFile(context).load();
    if (state.isPresent()) context.memories().deleteSegment(state.get().tail());
    for (String name :
        List.of(LoggedVolume.STATE_FILE, LoggedVolume.STATE_FILE + MirroredFile.COPY))
      context.directory().delete(name);
    context.directory().sync();
  }
}
