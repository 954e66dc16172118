package io.backstay.diff;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes data of any size to a device sequentially, using direct IO. Small parts are collected in a
 * buffer. Large parts that are already aligned are written without a copy. The device grows as
 * needed. Not thread-safe.
 */
final class BufferedDeviceOutput implements DiffOutput {
  private static final int ALIGNMENT = BufferPool.ALIGNMENT_BYTES;

  private final BlockDevice device;
  private final ByteBuffer buffer;
  private long written;

  /**
   * @param memory owned by the caller, who must keep it until {@link #finish}; must be aligned, and
   *     its size must be a multiple of 4096 bytes
   */
  BufferedDeviceOutput(BlockDevice device, ByteBuffer memory) {
    if (!BufferPool.isAligned(memory.slice(0, 0)) || memory.capacity() % ALIGNMENT != 0)
      throw new IllegalArgumentException("the buffer is not aligned for direct IO: " + memory);
    this.device = device;
    this.buffer = memory.duplicate().clear();
  }

  /** Appends to the existing data of the device. */
  static BufferedDeviceOutput appendingTo(BlockDevice device, ByteBuffer memory)
      throws IOException {
    BufferedDeviceOutput output = new BufferedDeviceOutput(device, memory);
    int rest = (int) (device.sizeBytes() % ALIGNMENT);
    output.written = device.sizeBytes() - rest;
    if (rest > 0) device.read(output.written, output.buffer.limit(rest));
    output.buffer.limit(output.buffer.capacity());
    return output;
  }

  long sizeBytes() {
    return written + buffer.position();
  }

  @Override
  public void write(ByteBuffer bytes) throws IOException {
    ByteBuffer from = bytes.duplicate();
    while (from.hasRemaining()) {
      boolean isAligned =
          buffer.position() == 0 && from.remaining() >= ALIGNMENT && BufferPool.isAligned(from);
      if (isAligned) {
        ByteBuffer blocks = from.slice(from.position(), from.remaining() & -ALIGNMENT);
        from.position(from.position() + blocks.remaining());
        append(blocks);
      } else {
        copyToBuffer(from);
      }
    }
    bytes.position(bytes.limit());
  }

  private void copyToBuffer(ByteBuffer from) throws IOException {
    int now = Math.min(buffer.remaining(), from.remaining());
    buffer.put(from.slice(from.position(), now));
    from.position(from.position() + now);
    if (!buffer.hasRemaining()) {
      append(buffer.flip());
      buffer.clear();
    }
  }

  private void append(ByteBuffer blocks) throws IOException {
    long end = written + blocks.remaining();
    if (device.sizeBytes() < end) device.extend(end);
    device.write(written, blocks);
    written = end;
  }

  /** Writes the buffered data. If more data follows, the last block is rewritten. */
  void writeBuffered() throws IOException {
    long before = written;
    if (buffer.position() > 0) append(buffer.duplicate().flip());
    written = before;
  }

  /** Writes the buffered data; no more may follow. The caller must flush the device. */
  void finish() throws IOException {
    if (buffer.position() == 0) return;
    append(buffer.flip());
    buffer.clear();
  }
}
