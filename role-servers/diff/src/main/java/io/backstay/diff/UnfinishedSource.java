package io.backstay.diff;

import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;

/** An incomplete wdiff without a sidecar. Its checksums are computed during the read. */
record UnfinishedSource(BlockDevice device, BlockChecksums passed) implements DiffInput.Source {
  private static final int WINDOW_BYTES = 16 * Payload.CHECKSUM_BLOCK;

  static DiffInput input(BlockDevice device, BlockChecksums passed) {
    return new DiffInput(
        device.toString(), new UnfinishedSource(device, passed), BufferPool.aligned(WINDOW_BYTES));
  }

  @Override
  public void fill(ByteBuffer window) throws IOException {
    long offset = passed.bytes();
    window.clear().limit((int) Math.min(window.capacity(), device.sizeBytes() - offset));
    if (window.hasRemaining()) device.read(offset, window);
    passed.add(window.flip());
  }

  @Override
  public void close() throws IOException {
    device.close();
  }
}
