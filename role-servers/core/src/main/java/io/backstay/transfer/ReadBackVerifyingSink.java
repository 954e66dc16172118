package io.backstay.transfer;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Writes an image to a device and reads it back. Data counts as durable only if the device returns
 * it unchanged.
 */
public final class ReadBackVerifyingSink implements RangeSink {
  private static final int[] ALL_ZERO = {};

  private final BlockDevice device;
  private final DeviceSink sink;
  private final TransferListener transfer;
  private final ByteBuffer readBuffer = BufferPool.allocateAligned(Message.ImageChunk.RANGE_BYTES);

  /** Written ranges that have not been read back yet, by offset. */
  private final ConcurrentSkipListMap<Long, WrittenRange> written = new ConcurrentSkipListMap<>();

  /**
   * @param checksums one for each block in {@code dataBlocks}; the other blocks are zero
   */
  private record WrittenRange(long end, int dataBlocks, int[] checksums) {}

  /**
   * @param device opened for direct IO, so that reads come from the disk and not from the page
   *     cache
   * @param transfer receives the verified progress
   */
  public ReadBackVerifyingSink(BlockDevice device, TransferListener transfer) {
    this.device = device;
    this.sink = new DeviceSink(device, DeviceSink.InitialContent.ANYTHING);
    this.transfer = transfer;
  }

  @Override
  public void write(Message.ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    sink.write(chunk, data);
    long end = chunk.offset() + chunk.lengthBytes();
    written.put(chunk.offset(), new WrittenRange(end, chunk.dataBlocks(), checksums));
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    sink.zero(offset, lengthBytes);
    if (lengthBytes > 0) written.put(offset, new WrittenRange(offset + lengthBytes, 0, ALL_ZERO));
  }

  @Override
  public void makeDurable(long upTo) throws IOException {
    device.flush();
    for (Map.Entry<Long, WrittenRange> entry : written.headMap(upTo).entrySet()) {
      long offset = entry.getKey();
      WrittenRange range = entry.getValue();
      if (range.dataBlocks == 0) requireZeroes(offset, range.end);
      else requireSame(offset, range);
      written.remove(offset);
    }
    transfer.onDurable(upTo);
  }

  private void requireSame(long offset, WrittenRange written) throws IOException {
    ByteBuffer found = read(offset, written.end);
    boolean isSame = BlockMasks.nonZeroMask(found) == written.dataBlocks;
    if (isSame) {
      int bytes = 0;
      for (int i = 0; i < Payload.blockCount(found.remaining()); i++)
        if ((written.dataBlocks >>> i & 1) == 1)
          bytes += Math.min(Payload.CHECKSUM_BLOCK, found.remaining() - i * Payload.CHECKSUM_BLOCK);
      BlockMasks.compact(found, written.dataBlocks);
      isSame = Arrays.equals(Payload.checksumsOf(found.slice(0, bytes)), written.checksums);
      transfer.onTransferred(written.end, bytes);
    }
    if (!isSame) throw mismatchError(offset, written.end);
  }

  /** If the volume is larger than the image, fills the remainder with zeroes. */
  public void zeroRemainder(long imageBytes, long volumeBytes) throws IOException {
    long from = imageBytes - imageBytes % device.alignmentBytes();
    if (volumeBytes > imageBytes) device.zero(from, volumeBytes - from);
  }

  /** Call once the whole image is durable. Verifies that the rest of the volume is zero. */
  public void verifyRemainderIsZero(long imageBytes, long volumeBytes) throws IOException {
    int alignment = device.alignmentBytes();
    device.flush();
    requireZeroes((imageBytes + alignment - 1) / alignment * alignment, volumeBytes);
  }

  /**
   * @param offset must be aligned
   */
  private void requireZeroes(long offset, long end) throws IOException {
    long at = offset;
    while (at < end && (at = device.nextDataOffset(at)) < end) {
      long next = Math.min(end, at + readBuffer.capacity());
      if (BlockMasks.nonZeroMask(read(at, next)) != 0) throw mismatchError(at, next);
      at = next;
    }
  }

  /** Reads from an aligned offset. The end of an image may lie in the middle of a block. */
  private ByteBuffer read(long offset, long end) throws IOException {
    int length = (int) (end - offset);
    int mask = device.alignmentBytes() - 1;
    long whole = Math.min((length + mask) & ~mask, device.sizeBytes() - offset);
    device.read(offset, readBuffer.clear().limit((int) whole));
    return readBuffer.flip().slice(0, length);
  }

  private IOException mismatchError(long offset, long end) {
    return new IOException(
        "the data read back from %s differs from what was written between bytes %d and %d"
            .formatted(device, offset, end));
  }
}
