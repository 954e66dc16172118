package io.backstay.wire;

import io.backstay.model.ErasureScheme;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The state of an archive's pool of disks.
 *
 * @param reason why the pool is in this state, for people; empty if it is healthy
 * @param tolerance how many more disks may fail before some file is unreadable; negative if that
 *     has happened
 * @param disks the members of the pool, and disks that wait for {@code disk add}
 * @param failures background work, such as the repair, whose last attempts have failed, and why
 * @param ownDisk the disk of the archive's own directory, which holds indexes and the changes of
 *     exports
 */
public record PoolInfo(
    ErasureScheme scheme,
    State state,
    String reason,
    int tolerance,
    List<Disk> disks,
    RepairProgress repair,
    List<String> failures,
    Optional<DiskSpaceInfo> ownDisk) {
  public PoolInfo {
    disks = List.copyOf(disks);
    failures = List.copyOf(failures);
  }

  public PoolInfo(
      ErasureScheme scheme,
      State state,
      String reason,
      int tolerance,
      List<Disk> disks,
      RepairProgress repair) {
    this(scheme, state, reason, tolerance, disks, repair, List.of(), Optional.empty());
  }

  public PoolInfo withFailures(List<String> found) {
    return new PoolInfo(scheme, state, reason, tolerance, disks, repair, found, ownDisk);
  }

  public PoolInfo withOwnDisk(Optional<DiskSpaceInfo> own) {
    return new PoolInfo(scheme, state, reason, tolerance, disks, repair, failures, own);
  }

  /** What the pool can do. */
  public enum State {
    /** Every disk is present, and every file has all its shards. */
    HEALTHY,
    /** Disks or shards are missing, but everything works. */
    DEGRADED,
    /**
     * No redundancy is left. Restores work; backups and applies wait for a disk or for its failure
     * to be declared.
     */
    RESTORE_ONLY,
    /** Too many disks are missing. The archive serves nothing, and changes nothing on its disks. */
    UNAVAILABLE
  }

  /** The state of one disk. */
  public enum DiskState {
    HEALTHY,
    /** In use, but it has had I/O errors or checksum errors, or SMART reports a problem. */
    SUSPECT,
    /** In use, and receiving shards that it lacks. */
    REBUILDING,
    /** In use, while its shards are moved to other disks. */
    DRAINING,
    /** Unmounted, hanging, failing, or replaced by another disk. It is used again if it returns. */
    MISSING,
    /**
     * Given up with {@code disk fail}. Listed until its path is reused or its shards are rebuilt.
     */
    FAILED,
    /** Prepared with {@code disk init}, but not yet added. */
    INITIALIZED
  }

  /**
   * One disk.
   *
   * @param path the mount point
   * @param shards the number of files that have a shard on this disk
   * @param usedBytes 0 if the disk cannot be reached, like {@code totalBytes}
   * @param errors I/O errors and checksum errors since the disk was added
   * @param detail the last error, why the disk is not used, or why its SMART data is unknown; for
   *     people; may be empty
   */
  public record Disk(
      String path,
      DiskState state,
      long shards,
      long usedBytes,
      long totalBytes,
      long errors,
      String detail) {}

  /**
   * The repair of files that lack shards, or have shards on a draining disk. Bytes are the files'
   * own, without parity, and count holes.
   *
   * @param counted whether the figures reflect every change to the disks so far; if false, the
   *     files are being counted again, and zeroes do not mean that the repair is complete
   * @param queuedFiles files that can be repaired now, including the one in flight
   * @param waitingFiles files whose missing shards have no disk to go to
   * @param doneFiles repaired since the queue was last empty, like {@code doneBytes}
   * @param inFlight the path of the file that is being repaired, below the pool's root
   * @param lostFiles files that cannot be read completely; they are kept
   * @param lostPaths the first 20 of those, such as {@code volumes/vol0/image-000000/000003}
   */
  public record RepairProgress(
      boolean counted,
      long queuedFiles,
      long queuedBytes,
      long waitingFiles,
      long doneFiles,
      long doneBytes,
      Optional<String> inFlight,
      Optional<Instant> started,
      Optional<Long> secondsLeft,
      long lostFiles,
      List<String> lostPaths) {
    public static final int LOST_PATHS_MAX = 20;

    public RepairProgress {
      lostPaths = List.copyOf(lostPaths);
    }
  }

  /**
   * Whether the only member at this mount point is healthy. After a replacement, a path is listed
   * twice: for the missing disk, and for the new one.
   */
  public boolean isDiskHealthy(String path) {
    return disks.stream()
        .filter(disk -> disk.path().equals(path))
        .map(Disk::state)
        .toList()
        .equals(List.of(DiskState.HEALTHY));
  }
}
