package io.backstay.storage.log;

import io.backstay.wlog.LogLayout;
import io.backstay.wlog.PackHeader;
import java.util.Optional;

/**
 * Computes the position of the next record in the log. Tracks positions in the ring only and does
 * not access the device.
 *
 * <p>The log is an endless sequence of blocks of 4 KiB, numbered by <i>lsid</i>. The device holds a
 * window of that sequence, each block at {@code lsid mod ringBlocks}:
 *
 * <pre>
 *        oldest           written             durable            latest
 *          |  kept for the  |  redone after a   |  in the tail     |     room      |  always zero or
 *   -------+  backup        +  loss of power    +  only            +---------------+  of an older lap
 *          |                |                   |                  |               |
 *          |<------------ at most ringBlocks - tailBlocks ------------------------>|<- tailBlocks ->|
 * </pre>
 *
 * <p>Blocks come in <i>packs</i>: a header of one block, then the data of its records. A pack takes
 * at most {@link #PACK_BLOCKS_MAX} blocks and {@link #PACK_RECORDS_MAX} records. A pack may wrap at
 * the end of the ring, but a record's data may not; in that case a padding record fills the rest of
 * the lap. A pack is <i>open</i> until it has to be written. An open pack has a position, but no
 * header yet.
 *
 * <p>The last {@code tailBlocks} blocks of the ring always stay free: a power failure loses at most
 * that many blocks of log, and recovery overwrites that many blocks after the end of the log with
 * zeroes.
 *
 * <p>Not thread-safe: {@link LogTail} guards it.
 */
final class LogRingAllocator {

  /** Minimum ratio of ring size to tail size. Space for one tail is always kept free. */
  static final int RING_TAILS_MIN = 4;

  /** 4 MiB, including the header. */
  static final int PACK_BLOCKS_MAX = 1024;

  /** Number of records that fit into a header of 4 KiB. */
  static final int PACK_RECORDS_MAX = PackHeader.recordsMax(LogLayout.LOG_BLOCK);

  /** Longer writes are split into records of this size. */
  static final int RECORD_BYTES_MAX = 1 << 20;

  /** The longest range of one discard record. Longer ranges are split. */
  static final long DISCARD_BYTES_MAX = 1L << 30;

  private final LogLayout layout;
  private final long ringBlocks;
  private final int tailBlocks;
  private final int packBlocksMax;
  private long oldest;
  private long written;
  private long latestLsid;
  private Optional<OpenPack> open = Optional.empty();

  private static final class OpenPack {
    final long lsid;
    int records;
    boolean padded;

    OpenPack(long lsid) {
      this.lsid = lsid;
    }
  }

  /**
   * The position of a record.
   *
   * @param newPack whether the record starts a new pack
   * @param paddingBlocks blocks of padding in front of it, 0 for none
   */
  record RecordPlacement(
      long pack, boolean newPack, long paddingLsid, int paddingBlocks, long lsid) {}

  /**
   * @param ringBlocks at least four times the tail
   */
  LogRingAllocator(long ringBlocks, int tailBlocks, long oldest, long written, long latestLsid) {
    if (ringBlocks < (long) RING_TAILS_MIN * tailBlocks) {
      throw new IllegalArgumentException(
          "a ring of %d blocks with a tail of %d: the ring must be at least %d times as large as the tail"
              .formatted(ringBlocks, tailBlocks, RING_TAILS_MIN));
    }
    if (oldest > written || written > latestLsid || latestLsid - oldest > ringBlocks - tailBlocks) {
      throw new IllegalArgumentException(
          "the log positions (oldest %d, written %d, latest %d) do not fit a ring of %d blocks with a tail of %d"
              .formatted(oldest, written, latestLsid, ringBlocks, tailBlocks));
    }
    this.layout = new LogLayout(LogLayout.LOG_BLOCK, 0, ringBlocks);
    this.ringBlocks = ringBlocks;
    this.tailBlocks = tailBlocks;
    this.packBlocksMax = packBlocksMax(tailBlocks);
    this.oldest = oldest;
    this.written = written;
    this.latestLsid = latestLsid;
  }

  /** A pack takes at most a quarter of the tail. */
  static int packBlocksMax(int tailBlocks) {
    return Math.min(PACK_BLOCKS_MAX, tailBlocks / 4);
  }

  /** Maximum size of one record: half a pack. */
  static int recordBytesMax(int tailBlocks) {
    return Math.min(RECORD_BYTES_MAX, packBlocksMax(tailBlocks) / 2 * LogLayout.LOG_BLOCK);
  }

  static int blocksFor(long lengthBytes) {
    return (int) ((lengthBytes + LogLayout.LOG_BLOCK - 1) / LogLayout.LOG_BLOCK);
  }

  /**
   * The position for a record with this many data blocks.
   *
   * @param dataBlocks 0 for a discard
   */
  RecordPlacement placementFor(int dataBlocks) {
    if (open.isPresent()) {
      OpenPack pack = open.get();
      int padding = padding(latestLsid, dataBlocks);
      int records = pack.records + (padding > 0 ? 2 : 1);
      long blocks = latestLsid + padding + dataBlocks - pack.lsid;
      boolean fits =
          records <= PACK_RECORDS_MAX && blocks <= packBlocksMax && !(padding > 0 && pack.padded);
      if (fits)
        return new RecordPlacement(pack.lsid, false, latestLsid, padding, latestLsid + padding);
    }
    long first = latestLsid + 1;
    int padding = padding(first, dataBlocks);
    return new RecordPlacement(latestLsid, true, first, padding, first + padding);
  }

  private int padding(long lsid, int dataBlocks) {
    return (int) layout.paddingBlocks(lsid, dataBlocks);
  }

  /** Whether the blocks up to this lsid are free. */
  boolean hasSpace(long endLsid) {
    return endLsid - oldest <= ringBlocks - tailBlocks;
  }

  void allocate(RecordPlacement placement, int dataBlocks) {
    if (placement.newPack()) open = Optional.of(new OpenPack(placement.pack()));
    OpenPack pack = open.orElseThrow();
    pack.records += placement.paddingBlocks() > 0 ? 2 : 1;
    pack.padded |= placement.paddingBlocks() > 0;
    latestLsid = placement.lsid() + dataBlocks;
  }

  /** Closes the open pack. The next record starts a new one. */
  void closePack() {
    open = Optional.empty();
  }

  /**
   * Frees the log space below {@code oldest}. Call only after these positions are durable in the
   * super sector.
   */
  void release(long newOldest, long newWritten) {
    if (newOldest < oldest
        || newWritten < written
        || newOldest > newWritten
        || newWritten > latestLsid)
      throw new IllegalArgumentException(
          "cannot move to oldest %d, written %d from oldest %d, written %d, latest %d"
              .formatted(newOldest, newWritten, oldest, written, latestLsid));
    oldest = newOldest;
    written = newWritten;
  }

  /** The next free lsid. */
  long latestLsid() {
    return latestLsid;
  }

  LogWatermarks position(long durable, boolean full) {
    return new LogWatermarks(oldest, written, durable, latestLsid, capacityBlocks(), full);
  }

  /** The maximum length of the log, in blocks. */
  long capacityBlocks() {
    return ringBlocks - tailBlocks;
  }
}
