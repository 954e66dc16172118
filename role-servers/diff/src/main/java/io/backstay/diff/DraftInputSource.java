package io.backstay.diff;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;

/** An incomplete wdiff without a sidecar. Its checksums are computed during the read. */
final class DraftInputSource implements BufferedDiffInput.Source {
  private static final int WINDOW_BYTES = 16 * Payload.CHECKSUM_BLOCK;

  private final BlockDevice device;
  private final BlockChecksums checksums;

  DraftInputSource(BlockDevice device, BlockChecksums checksums) {
    this.device = device;
    this.checksums = checksums;
  }

  static BufferedDiffInput input(BlockDevice device, BlockChecksums checksums) {
    return new BufferedDiffInput(
        device.toString(),
        new DraftInputSource(device, checksums),
        BufferPool.allocateAligned(WINDOW_BYTES));
  }

  @Override
  public void fill(ByteBuffer window) throws IOException {
    long offset = checksums.bytes();
    window.clear().limit((int) Math.min(window.capacity(), device.sizeBytes() - offset));
    if (window.hasRemaining()) device.read(offset, window);
    checksums.add(window.flip());
  }

  @Override
  public void close() throws IOException {
    device.close();
  }
}
