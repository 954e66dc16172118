package io.backstay.wlog;

import io.backstay.wlog.LogRecord.Kind;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects the records of one pack and assigns each record a data position. If a write would cross
 * the end of the ring, the caller must first add {@link LogLayout#paddingBlocks} blocks of padding.
 * Not thread-safe.
 */
public final class PackBuilder {
  private final int blockBytes;
  private final long lsid;
  private final List<LogRecord> records = new ArrayList<>();
  private int blocks;
  private boolean padded;

  public PackBuilder(int blockBytes, long lsid) {
    LogLayout.requireValidBlockSize(blockBytes);
    this.blockBytes = blockBytes;
    this.lsid = lsid;
  }

  /** Number of records that can still be added. */
  public int freeRecordSlots() {
    return PackHeader.recordsMax(blockBytes) - records.size();
  }

  /** Number of data blocks so far. */
  public int dataBlockCount() {
    return blocks;
  }

  /** Number of data blocks that the format still allows. The caller's limit may be lower. */
  public int dataBlocksLeft() {
    return PackHeader.DATA_BLOCKS_MAX - blocks;
  }

  /** The lsid for the data of the next write. */
  public long nextLsid() {
    return lsid + 1 + blocks;
  }

  /** Whether the pack already has a padding record. Only one is allowed. */
  public boolean isPadded() {
    return padded;
  }

  /**
   * Adds a write.
   *
   * @param checksum checksum of its data, with the log's salt
   * @return the lsid for its data
   */
  public long addWrite(long offsetSectors, int sizeSectors, int checksum) {
    return add(new LogRecord(Kind.NORMAL, checksum, offsetSectors, sizeSectors, blocks + 1));
  }

  /** Adds a discard of up to {@link LogRecord#DISCARD_SECTORS_MAX} sectors, with no data block. */
  public long addDiscard(long offsetSectors, long sizeSectors) {
    return add(new LogRecord(Kind.DISCARD, 0, offsetSectors, sizeSectors, blocks + 1));
  }

  /**
   * Adds this pack's padding record.
   *
   * @param paddingBlocks at least 1
   */
  public long addPadding(long paddingBlocks) {
    if (padded || paddingBlocks < 1) {
      throw new IllegalStateException(
          "cannot add a padding of %d blocks to the pack at lsid %d, which has %s: a pack allows one padding of at least 1 block"
              .formatted(paddingBlocks, lsid, padded ? "one already" : "none"));
    }
    long sectors = paddingBlocks * (blockBytes / LogLayout.SECTOR_BYTES);
    long at = add(new LogRecord(Kind.PADDING, 0, 0, sectors, blocks + 1));
    padded = true;
    return at;
  }

  private long add(LogRecord record) {
    if (freeRecordSlots() == 0 || record.dataBlockCount(blockBytes) > dataBlocksLeft()) {
      throw new IllegalStateException(
          "the pack at lsid %d has %d records and %d blocks, so %s does not fit"
              .formatted(lsid, records.size(), blocks, record));
    }
    records.add(record);
    long at = nextLsid();
    blocks += record.dataBlockCount(blockBytes);
    return at;
  }

  /**
   * @throws IllegalArgumentException if the pack has no records
   */
  public PackHeader build() {
    return new PackHeader(blockBytes, lsid, records);
  }
}
