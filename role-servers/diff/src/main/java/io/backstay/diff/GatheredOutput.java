package io.backstay.diff;

import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes data of any size to a device sequentially, using direct IO. Small parts are collected in a
 * buffer. Large parts that are already aligned are written without a copy. The device grows as
 * needed. Not thread-safe.
 */
final class GatheredOutput implements DiffOutput {
  private static final int ALIGNMENT = BufferPool.ALIGNMENT_BYTES;

  private final BlockDevice device;
  private final ByteBuffer gathered;
  private long written;

  /**
   * @param memory owned by the caller, who must keep it until {@link #finish}; must be aligned, and
   *     its size must be a multiple of 4096 bytes
   */
  GatheredOutput(BlockDevice device, ByteBuffer memory) {
    if (!BufferPool.isAligned(memory.slice(0, 0)) || memory.capacity() % ALIGNMENT != 0)
      throw new IllegalArgumentException("the buffer is not aligned for direct IO: " + memory);
    this.device = device;
    this.gathered = memory.duplicate().clear();
  }

  /** Appends to the existing data of the device. */
  static GatheredOutput behind(BlockDevice device, ByteBuffer memory) throws IOException {
    GatheredOutput output = new GatheredOutput(device, memory);
    int rest = (int) (device.sizeBytes() % ALIGNMENT);
    output.written = device.sizeBytes() - rest;
    if (rest > 0) device.read(output.written, output.gathered.limit(rest));
    output.gathered.limit(output.gathered.capacity());
    return output;
  }

  long sizeBytes() {
    return written + gathered.position();
  }

  @Override
  public void write(ByteBuffer bytes) throws IOException {
    ByteBuffer from = bytes.duplicate();
    while (from.hasRemaining()) {
      boolean asTheyLie =
          gathered.position() == 0 && from.remaining() >= ALIGNMENT && BufferPool.isAligned(from);
      if (asTheyLie) {
        ByteBuffer blocks = from.slice(from.position(), from.remaining() & -ALIGNMENT);
        from.position(from.position() + blocks.remaining());
        append(blocks);
      } else {
        gather(from);
      }
    }
    bytes.position(bytes.limit());
  }

  private void gather(ByteBuffer from) throws IOException {
    int now = Math.min(gathered.remaining(), from.remaining());
    gathered.put(from.slice(from.position(), now));
    from.position(from.position() + now);
    if (!gathered.hasRemaining()) {
      append(gathered.flip());
      gathered.clear();
    }
  }

  private void append(ByteBuffer blocks) throws IOException {
    long end = written + blocks.remaining();
    if (device.sizeBytes() < end) device.extend(end);
    device.write(written, blocks);
    written = end;
  }

  /** Writes the buffered data. If more data follows, the last block is rewritten. */
  void settle() throws IOException {
    long before = written;
    if (gathered.position() > 0) append(gathered.duplicate().flip());
    written = before;
  }

  /** Writes the buffered data; no more may follow. The caller must flush the device. */
  void finish() throws IOException {
    if (gathered.position() == 0) return;
    append(gathered.flip());
    gathered.clear();
  }
}
