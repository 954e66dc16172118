package io.backstay.storage.log;

import io.backstay.metadata.TwinFile;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Devices.Caching;
import io.backstay.seam.Directory;
import io.backstay.seam.SharedMemory;
import io.backstay.wlog.MalformedLogException;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Applies and deletes the log of a volume that is being removed. */
public final class AppliedLog {
  private AppliedLog() {}

  /**
   * Applies the whole log. When this returns, all acknowledged writes are durable on the data
   * device, and the log is not needed any more.
   *
   * @throws LossNotAcceptedException if acknowledged writes may be lost
   * @throws IOException if a device fails; the log is kept
   */
  public static void complete(VolumeParts parts) throws IOException, InterruptedException {
    LoggedVolume.open(parts, false).stop();
  }

  /** Whether there is nothing to apply: the volume stopped cleanly, or its log is already gone. */
  public static boolean isComplete(VolumeParts parts) throws IOException {
    return Opening.states(parts).load().map(LogState::closed).orElse(isGone(parts.directory()));
  }

  /** Whether the volume has been served, and was then stopped cleanly or its host rebooted. */
  public static boolean wasReleased(VolumeParts parts) throws IOException {
    Optional<LogState> state = Opening.states(parts).load();
    return state.isPresent()
        && (state.get().closed() || !state.get().bootId().equals(parts.memories().bootId()));
  }

  /** A number that increases when a stopped volume is opened; 0 if it has never been served. */
  public static long generation(VolumeParts parts) throws IOException {
    return Opening.states(parts).load().map(LogState::generation).orElse(0L);
  }

  /** Whether the log device contains this volume's log, even if other files are lost. */
  public static boolean isOfVolume(VolumeParts parts) throws IOException {
    return stored(parts)
        .filter(sector -> sector.name().equals(LogDevice.nameFor(parts.volume())))
        .isPresent();
  }

  /** Whether the log device exists and holds a complete log. Individual packs may be damaged. */
  public static boolean isThere(VolumeParts parts) throws IOException {
    return stored(parts).isPresent();
  }

  private static Optional<SuperSector> stored(VolumeParts parts) throws IOException {
    if (parts.devices().examine(parts.logPath()).sizeBytes() < LogDevice.BYTES_MIN)
      return Optional.empty();
    try (BlockDevice device = parts.devices().openReadOnly(parts.logPath())) {
      return Optional.of(LogDevice.open(device).stored());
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
  public static boolean completeWithoutLog(VolumeParts parts) throws IOException {
    Optional<LogState> state = Opening.states(parts).load();
    if (state.isEmpty()) return false;
    if (state.get().closed()) return true;
    if (!state.get().bootId().equals(parts.memories().bootId())) return false;
    Optional<SharedMemory> shared = parts.memories().open(state.get().tail());
    if (shared.isEmpty()) return false;
    try (BlockDevice data = parts.devices().openAlone(parts.dataPath(), Caching.CACHED)) {
      TailMemory memory = TailMemory.open(shared.get());
      TailMemory.Found found = memory.found();
      // Without the log, data lost in a failed flush cannot be rewritten (rule L3).
      if (found.doubts().contains(TailMemory.Doubt.DATA)) return false;
      for (Entry entry : found.entries()) memory.checkData(entry);
      for (Entry entry : found.entries()) Applier.apply(memory, data, entry);
      data.flush();
      return true;
    } catch (TailDamagedException e) {
      return false;
    }
  }

  /** Whether the log was being sent to an archive when the volume was last served. */
  public static boolean isFollowed(VolumeParts parts) throws IOException {
    try {
      return !Cuts.open(parts.directory(), parts.time().random()).session().isLocal();
    } catch (DamagedCutsException e) {
      return false;
    }
  }

  /** Whether {@link #delete} has started, which implies that the log was fully applied. */
  private static boolean isGone(Directory directory) throws IOException {
    return !directory.has(LoggedVolume.CUTS_FILE);
  }

  /**
   * Deletes the log's auxiliary files and its tail. Safe to repeat after a crash, because the file
   * that marks the log as applied is deleted last.
   */
  public static void delete(VolumeParts parts) throws IOException {
    Directory directory = parts.directory();
    directory.delete(LoggedVolume.CUTS_FILE);
    directory.sync();
    deleteState(parts);
  }

  /** Deletes the tail first, because the state file holds the tail's name. */
  static void deleteState(VolumeParts parts) throws IOException {
    Optional<LogState> state = Opening.states(parts).load();
    if (state.isPresent()) parts.memories().delete(state.get().tail());
    for (String name : List.of(LoggedVolume.STATE_FILE, LoggedVolume.STATE_FILE + TwinFile.COPY))
      parts.directory().delete(name);
    parts.directory().sync();
  }
}
