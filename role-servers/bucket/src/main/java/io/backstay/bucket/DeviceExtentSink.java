package io.backstay.bucket;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes extents to a device. Extents are aligned to sectors, but direct IO usually needs blocks of
 * 4 KiB, so a partly covered block is read, changed and written back.
 */
final class DeviceExtentSink implements ExtentSink {
  private final BlockDevice device;
  private final ByteBuffer scratch;
  private final CloseableLock partialBlocks;

  /**
   * @param scratch an aligned buffer of 1 MiB
   * @param partialBlocks shared by all threads that write to the device
   */
  DeviceExtentSink(BlockDevice device, ByteBuffer scratch, CloseableLock partialBlocks) {
    this.device = device;
    this.scratch = scratch;
    this.partialBlocks = partialBlocks;
  }

  @Override
  public void writeData(long offset, ByteBuffer bytes) throws IOException {
    long end = offset + bytes.remaining();
    long from = floor(offset);
    ByteBuffer blocks = scratch.slice(0, (int) (ceiling(end) - from));
    if (blocks.remaining() == bytes.remaining()) {
      device.write(offset, BufferPool.isAligned(bytes) ? bytes : blocks.put(bytes).flip());
      return;
    }
    try (var _ = partialBlocks.acquire()) {
      device.read(from, blocks);
      device.write(
          from,
          blocks.clear().put((int) (offset - from), bytes, bytes.position(), bytes.remaining()));
    }
  }

  @Override
  public void writeZeroes(long offset, long lengthBytes) throws IOException {
    long end = offset + lengthBytes;
    long wholeFrom = Math.min(end, ceiling(offset));
    long wholeTo = Math.max(wholeFrom, floor(end));
    if (offset < wholeFrom) writeData(offset, ByteBuffer.allocate((int) (wholeFrom - offset)));
    if (wholeFrom < wholeTo) device.zero(wholeFrom, wholeTo - wholeFrom);
    if (wholeTo < end) writeData(wholeTo, ByteBuffer.allocate((int) (end - wholeTo)));
  }

  private long floor(long offset) {
    return offset - offset % device.alignmentBytes();
  }

  private long ceiling(long offset) {
    return Math.min(device.sizeBytes(), floor(offset + device.alignmentBytes() - 1));
  }
}
