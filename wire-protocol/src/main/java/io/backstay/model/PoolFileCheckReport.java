package io.backstay.model;

import java.util.List;

/**
 * The result of reading every shard of one file in a pool.
 *
 * @param path below the pool's root, such as {@code volumes/vol0/image-000000/000003}
 * @param shards by position, data first; empty for a small file, of which every disk has a copy
 * @param lostStripes stripes with too few intact units; 0 if the file is recoverable
 */
public record PoolFileCheckReport(
    String path, long sizeBytes, List<Shard> shards, long lostStripes) {
  public PoolFileCheckReport {
    shards = List.copyOf(shards);
  }

  /** The state of a shard after the check. */
  public enum ShardState {
    OK,
    /** Some units are damaged or outdated. */
    CORRUPT,
    /** Some units were damaged or outdated; they were rewritten and read back. */
    REPAIRED,
    /** Its disk is not available. */
    MISSING;

    public boolean isIntact() {
      return this == OK || this == REPAIRED;
    }
  }

  /**
   * One shard.
   *
   * @param position from 0
   * @param disk the mount point; empty if the shard has no disk
   * @param crc32c of the checksums that its units should have, so a repair does not change it
   * @param detail the first fault, with the expected and the actual checksum; for people
   */
  public record Shard(
      int position, String disk, ShardState state, long badUnits, int crc32c, String detail) {}
}
