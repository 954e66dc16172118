package io.backstay.target;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A restore target that is written in place. The first MiB goes to a separate file and stays zero
 * on the target until all other data is written, so that an incomplete restore does not look like a
 * file system, a partition table or a complete image.
 */
final class DeferredHeaderDevice implements BlockDevice {
  static final int HEADER_BYTES = 1 << 20;

  private final BlockDevice target;
  private final BlockDevice header;

  /**
   * @param header the separate file; its size is {@link #HEADER_BYTES}
   */
  DeferredHeaderDevice(BlockDevice target, BlockDevice header) {
    this.target = target;
    this.header = header;
  }

  /** Whether the image fills the head. If not, writing the head could overwrite unrelated data. */
  static boolean isApplicable(long imageBytes) {
    return imageBytes >= HEADER_BYTES;
  }

  /** Copies the first MiB to the target, once all other data is durable. */
  void commitHeader() throws IOException {
    ByteBuffer bytes = BufferPool.allocateAligned(HEADER_BYTES);
    header.read(0, bytes);
    target.write(0, bytes.flip());
    target.flush();
  }

  @Override
  public long sizeBytes() {
    return target.sizeBytes();
  }

  @Override
  public int alignmentBytes() {
    return Math.max(target.alignmentBytes(), header.alignmentBytes());
  }

  /** Ranges are aligned to 1 MiB, so each lies entirely in either the head or the target. */
  private BlockDevice deviceAt(long offset) {
    return offset < HEADER_BYTES ? header : target;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    deviceAt(offset).read(offset, into);
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    deviceAt(offset).write(offset, from);
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    long inHeader = Math.max(0, Math.min(HEADER_BYTES - offset, lengthBytes));
    if (inHeader > 0) header.zero(offset, inHeader);
    if (lengthBytes > inHeader) target.zero(offset + inHeader, lengthBytes - inHeader);
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    long found = offset < HEADER_BYTES ? header.nextDataOffset(offset) : offset;
    return found < HEADER_BYTES ? found : target.nextDataOffset(found);
  }

  @Override
  public void flush() throws IOException {
    header.flush();
    target.flush();
  }

  @Override
  public void close() throws IOException {
    try (header) {
      target.close();
    }
  }

  @Override
  public String toString() {
    return target.toString();
  }
}
