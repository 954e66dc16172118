package io.backstay.archive.images;

import io.backstay.model.Bytes;
import io.backstay.transfer.BlockMasks;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.stream.IntStream;

/**
 * The checksums of a range of 1 MiB.
 *
 * @param dataBlocks bit i is set if block i, of 64 KiB, is not all zero
 * @param checksums the CRC32C of each data block
 * @param sourceHash the {@link RangeHash} of the whole range
 */
@SuppressWarnings("ArrayRecordComponent") // never compared, never changed
public record RangeChecksums(int dataBlocks, int[] checksums, Bytes sourceHash) {
  /** A range of zeroes. Its hash matches no range. */
  public static final RangeChecksums EMPTY =
      new RangeChecksums(0, new int[0], Bytes.of(new byte[ImageChunk.HASH_BYTES]));

  static RangeChecksums of(ByteBuffer range) {
    int dataBlocks = BlockMasks.nonZeroMask(range);
    if (dataBlocks == 0) return EMPTY;
    int[] all = Payload.checksumsOf(range);
    int[] ofData =
        IntStream.range(0, all.length)
            .filter(i -> (dataBlocks >>> i & 1) == 1)
            .map(i -> all[i])
            .toArray();
    return new RangeChecksums(dataBlocks, ofData, RangeHash.of(range));
  }

  int countEqual(RangeChecksums other) {
    int equal = 0;
    for (int left = dataBlocks & other.dataBlocks; left != 0; left &= left - 1) {
      int block = Integer.numberOfTrailingZeros(left);
      if (checksumOf(block) == other.checksumOf(block)) equal++;
    }
    return equal;
  }

  /** The CRC32C of a block, which must be a data block. */
  public int checksumOf(int block) {
    return checksums[Integer.bitCount(dataBlocks & (1 << block) - 1)];
  }
}
