package io.backstay.transfer;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads a sparse file in ranges. Nothing may write to the file meanwhile. */
public final class SparseFileSource implements RangeSource {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  private final BlockDevice device;

  public SparseFileSource(BlockDevice device) {
    this.device = device;
  }

  @Override
  public long sizeBytes() {
    return device.sizeBytes();
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    long data = device.nextDataOffset(offset);
    return data >= sizeBytes() ? sizeBytes() : data - data % RANGE_BYTES;
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    boolean isBufferRetained = false;
    try {
      ByteBuffer bytes =
          lease.buffer().clear().limit((int) Math.min(RANGE_BYTES, sizeBytes() - offset));
      device.read(offset, bytes);
      ImageRange range = ImageRange.of(offset, bytes.flip(), lease);
      isBufferRetained = range instanceof ImageRange.Chunk;
      return range;
    } finally {
      if (!isBufferRetained) lease.close();
    }
  }
}
