package io.backstay.storage.log;

/**
 * The positions of a log, as lsids (blocks of 4 KiB).
 *
 * @param oldest log before this lsid may be overwritten; as stored in the super sector
 * @param written log before this lsid is on the data device; as stored in the super sector
 * @param durable log before this lsid is durable
 * @param latest the next lsid
 * @param capacityBlocks maximum length of the log, in blocks
 * @param full whether writers are waiting for space
 */
public record LogWatermarks(
    long oldest, long written, long durable, long latest, long capacityBlocks, boolean full) {

  /**
   * Whether the log is so low on space that a checkpoint is needed. The checkpoint should finish
   * before writers have to wait.
   */
  boolean needsCheckpoint() {
    long free = capacityBlocks - (latest - oldest);
    return full || durable - written > Math.min(capacityBlocks / 2, free);
  }
}
