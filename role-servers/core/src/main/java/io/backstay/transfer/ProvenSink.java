package io.backstay.transfer;

import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Writes an image to a device and reads it back. Data counts as durable only if the device returns
 * it unchanged (rule P12).
 */
public final class ProvenSink implements RangeSink {
  private static final int[] ALL_ZERO = {};

  private final BlockDevice device;
  private final DeviceSink sink;
  private final Transfer transfer;
  private final ByteBuffer back = BufferPool.aligned(Message.ImageChunk.RANGE_BYTES);

  /** Written ranges that have not been read back yet, by offset. */
  private final ConcurrentSkipListMap<Long, Written> written = new ConcurrentSkipListMap<>();

  /**
   * @param checksums one for each block in {@code dataBlocks}; the other blocks are zero
   */
  private record Written(long end, int dataBlocks, int[] checksums) {}

  /**
   * @param device opened for direct IO, so that reads come from the disk and not from the page
   *     cache
   * @param transfer receives the verified progress
   */
  public ProvenSink(BlockDevice device, Transfer transfer) {
    this.device = device;
    this.sink = new DeviceSink(device, DeviceSink.Before.ANYTHING);
    this.transfer = transfer;
  }

  @Override
  public void write(Message.ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    sink.write(chunk, data);
    long end = chunk.offset() + chunk.lengthBytes();
    written.put(chunk.offset(), new Written(end, chunk.dataBlocks(), checksums));
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    sink.zero(offset, lengthBytes);
    if (lengthBytes > 0) written.put(offset, new Written(offset + lengthBytes, 0, ALL_ZERO));
  }

  @Override
  public void makeDurable(long upTo) throws IOException {
    device.flush();
    for (Map.Entry<Long, Written> one : written.headMap(upTo).entrySet()) {
      long offset = one.getKey();
      Written range = one.getValue();
      if (range.dataBlocks == 0) requireZeroes(offset, range.end);
      else requireSame(offset, range);
      written.remove(offset);
    }
    transfer.durable(upTo);
  }

  private void requireSame(long offset, Written written) throws IOException {
    ByteBuffer found = read(offset, written.end);
    boolean isSame = DataBlocks.in(found) == written.dataBlocks;
    if (isSame) {
      int bytes = 0;
      for (int i = 0; i < Payload.blocks(found.remaining()); i++)
        if ((written.dataBlocks >>> i & 1) == 1)
          bytes += Math.min(Payload.CHECKSUM_BLOCK, found.remaining() - i * Payload.CHECKSUM_BLOCK);
      DataBlocks.moveTogether(found, written.dataBlocks);
      isSame = Arrays.equals(Payload.checksumsOf(found.slice(0, bytes)), written.checksums);
      transfer.moved(written.end, bytes);
    }
    if (!isSame) throw other(offset, written.end);
  }

  /** If the volume is larger than the image, fills the remainder with zeroes. */
  public void clearBehind(long imageBytes, long volumeBytes) throws IOException {
    long from = imageBytes - imageBytes % device.alignmentBytes();
    if (volumeBytes > imageBytes) device.zero(from, volumeBytes - from);
  }

  /** Call once the whole image is durable. Verifies that the rest of the volume is zero. */
  public void finish(long imageBytes, long volumeBytes) throws IOException {
    int alignment = device.alignmentBytes();
    device.flush();
    requireZeroes((imageBytes + alignment - 1) / alignment * alignment, volumeBytes);
  }

  /**
   * @param offset must be aligned
   */
  private void requireZeroes(long offset, long end) throws IOException {
    long at = offset;
    while (at < end && (at = device.nextData(at)) < end) {
      long next = Math.min(end, at + back.capacity());
      if (DataBlocks.in(read(at, next)) != 0) throw other(at, next);
      at = next;
    }
  }

  /** Reads from an aligned offset. The end of an image may lie in the middle of a block. */
  private ByteBuffer read(long offset, long end) throws IOException {
    int length = (int) (end - offset);
    int mask = device.alignmentBytes() - 1;
    long whole = Math.min((length + mask) & ~mask, device.sizeBytes() - offset);
    device.read(offset, back.clear().limit((int) whole));
    return back.flip().slice(0, length);
  }

  private IOException other(long offset, long end) {
    return new IOException(
        "the data read back from %s differs from what was written between bytes %d and %d"
            .formatted(device, offset, end));
  }
}
