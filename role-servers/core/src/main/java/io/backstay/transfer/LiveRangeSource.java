package io.backstay.transfer;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The current data of a volume. The checksums are computed here ({@link ImageRange#of}), directly
 * from the read buffer.
 */
public final class LiveRangeSource implements RangeSource {
  private final BlockDevice device;
  private final long sizeBytes;

  /**
   * @param sizeBytes size of the volume; must not exceed the device size
   */
  public LiveRangeSource(BlockDevice device, long sizeBytes) {
    if (sizeBytes > device.sizeBytes()) {
      throw new IllegalArgumentException(
          "a volume of %d bytes does not fit on a device of %d bytes"
              .formatted(sizeBytes, device.sizeBytes()));
    }
    this.device = device;
    this.sizeBytes = sizeBytes;
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    long data = Math.min(sizeBytes, device.nextDataOffset(offset));
    return data == sizeBytes
        ? sizeBytes
        : Math.max(offset, data - data % Message.ImageChunk.RANGE_BYTES);
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    int length = (int) Math.min(Message.ImageChunk.RANGE_BYTES, sizeBytes - offset);
    boolean leaseTransferred = false;
    try {
      ByteBuffer buffer = lease.buffer().clear().limit(readableBytes(offset, length));
      readLocatingError(offset, buffer);
      ImageRange range = ImageRange.of(offset, buffer.flip().limit(length), lease);
      leaseTransferred = range instanceof ImageRange.Chunk;
      return range;
    } finally {
      if (!leaseTransferred) lease.close();
    }
  }

  /** Bytes to read, rounded up to whole blocks if the device is larger than the volume. */
  private int readableBytes(long offset, int length) {
    int alignment = device.alignmentBytes();
    int whole = (length + alignment - 1) / alignment * alignment;
    return (int) Math.min(whole, device.sizeBytes() - offset);
  }

  /** Reads a range. On failure, locates the unreadable block for the error message. */
  private void readLocatingError(long offset, ByteBuffer buffer) throws IOException {
    int length = buffer.remaining();
    try {
      device.read(offset, buffer);
    } catch (IOException e) {
      int step = Math.max(4096, device.alignmentBytes());
      for (int at = 0; at < length; at += step) {
        ByteBuffer probe = buffer.clear().limit(Math.min(length, at + step)).position(at);
        try {
          device.read(offset + at, probe);
        } catch (IOException cause) {
          throw new SourceUnreadableException(offset + at, cause);
        }
      }
      throw e;
    }
  }
}
