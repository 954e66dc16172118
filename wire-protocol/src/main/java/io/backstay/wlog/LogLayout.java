package io.backstay.wlog;

/**
 * The layout of a log device, in blocks of its physical block size.
 *
 * <pre>
 *  block                       content
 *  0 .. s-1                    unused; s = 4096 / block size
 *  s                           super sector, the copy that walb reads
 *  s+1 .. s+m                  obsolete, m is 0 on every device made today
 *  s+1+m                       super sector, second copy: reserved in walb, used by Backstay
 *  s+2+m = ring offset         the ring, to the last whole block of the device
 * </pre>
 *
 * @param blockBytes physical block size, 512 or 4096
 * @param metadataBlocks m, at least 0
 * @param ringBlocks blocks of the ring, at least 1
 */
public record LogLayout(int blockBytes, int metadataBlocks, long ringBlocks) {
  public static final int SECTOR_BYTES = 512;
  public static final int SMALL_BLOCK_BYTES = 512;
  public static final int LARGE_BLOCK_BYTES = 4096;

  /** Block size of the logs that Backstay creates. An lsid counts these blocks. */
  public static final int LOG_BLOCK = LARGE_BLOCK_BYTES;

  /** Position of the super sector in bytes. It does not depend on the block size. */
  public static final int FIRST_SUPER_BYTES = 4096;

  public LogLayout {
    requireValidBlockSize(blockBytes);
    if (metadataBlocks < 0 || ringBlocks < 1) {
      throw new IllegalArgumentException(
          "a log device needs 0 or more metadata blocks and at least 1 ring block; got %d and %d"
              .formatted(metadataBlocks, ringBlocks));
    }
    long end = ringStartBlock(blockBytes, metadataBlocks) + ringBlocks;
    if (ringBlocks > Long.MAX_VALUE / blockBytes - ringStartBlock(blockBytes, metadataBlocks)) {
      throw new IllegalArgumentException(
          "a log device of %d blocks of %d bytes is larger than any device"
              .formatted(end, blockBytes));
    }
  }

  /**
   * The layout of a whole device.
   *
   * @throws IllegalArgumentException if there is no space for a ring of one block
   */
  public static LogLayout forDevice(int blockBytes, long deviceBytes) {
    requireValidBlockSize(blockBytes);
    long ringBlocks = deviceBytes / blockBytes - ringStartBlock(blockBytes, 0);
    if (ringBlocks < 1) {
      throw new IllegalArgumentException(
          "a log device with blocks of %d bytes needs more than %d bytes, found %d"
              .formatted(blockBytes, ringStartBlock(blockBytes, 0) * blockBytes, deviceBytes));
    }
    return new LogLayout(blockBytes, 0, ringBlocks);
  }

  static void requireValidBlockSize(int blockBytes) {
    if (!isValidBlockSize(blockBytes)) {
      throw new IllegalArgumentException(
          "physical block size %d, expected 512 or 4096".formatted(blockBytes));
    }
  }

  static boolean isValidBlockSize(int blockBytes) {
    return blockBytes == SMALL_BLOCK_BYTES || blockBytes == LARGE_BLOCK_BYTES;
  }

  private static long ringStartBlock(int blockBytes, int metadataBlocks) {
    return FIRST_SUPER_BYTES / blockBytes + 2L + metadataBlocks;
  }

  /** The first block of the ring. */
  public long ringStartBlock() {
    return ringStartBlock(blockBytes, metadataBlocks);
  }

  /** Position of the second copy of the super sector, in bytes. */
  public long secondSuperOffsetBytes() {
    return (ringStartBlock() - 1) * blockBytes;
  }

  /** Number of bytes of the device that this layout uses. */
  public long sizeBytes() {
    return (ringStartBlock() + ringBlocks) * blockBytes;
  }

  /** The device block that stores the given lsid. */
  public long physicalBlockOfLsid(long lsid) {
    return ringStartBlock() + lsid % ringBlocks;
  }

  /** Position of an lsid's block on the device, in bytes. */
  public long physicalOffsetBytes(long lsid) {
    return physicalBlockOfLsid(lsid) * blockBytes;
  }

  /** Number of blocks from an lsid (inclusive) to the end of the ring: 1 to ringBlocks. */
  public long blocksToRingEnd(long lsid) {
    return ringBlocks - lsid % ringBlocks;
  }

  /**
   * The number of padding blocks needed at {@code lsid} to keep {@code dataBlocks} from crossing
   * the end of the ring: 0, or the rest of this lap. A pack may wrap, but a record's data never
   * does.
   */
  public long paddingBlocks(long lsid, long dataBlocks) {
    long left = blocksToRingEnd(lsid);
    return dataBlocks <= left ? 0 : left;
  }

  /** Number of blocks needed for this many sectors. The last block may be only partly used. */
  public static long sectorsToBlocks(long sectors, int blockBytes) {
    int sectorsEach = blockBytes / SECTOR_BYTES;
    return (sectors + sectorsEach - 1) / sectorsEach;
  }
}
