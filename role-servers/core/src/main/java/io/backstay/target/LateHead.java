package io.backstay.target;

import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A restore target that is written in place. The first MiB goes to a separate file and stays zero
 * on the target until all other data is written, so that an incomplete restore does not look like a
 * file system, a partition table or a complete image.
 */
final class LateHead implements BlockDevice {
  static final int HEAD_BYTES = 1 << 20;

  private final BlockDevice target;
  private final BlockDevice head;

  /**
   * @param head the separate file; its size is {@link #HEAD_BYTES}
   */
  LateHead(BlockDevice target, BlockDevice head) {
    this.target = target;
    this.head = head;
  }

  /** Whether the image fills the head. If not, writing the head could overwrite unrelated data. */
  static boolean fits(long imageBytes) {
    return imageBytes >= HEAD_BYTES;
  }

  /** Copies the first MiB to the target, once all other data is durable. */
  void complete() throws IOException {
    ByteBuffer bytes = BufferPool.aligned(HEAD_BYTES);
    head.read(0, bytes);
    target.write(0, bytes.flip());
    target.flush();
  }

  @Override
  public long sizeBytes() {
    return target.sizeBytes();
  }

  @Override
  public int alignmentBytes() {
    return Math.max(target.alignmentBytes(), head.alignmentBytes());
  }

  /** Ranges are aligned to 1 MiB, so each lies entirely in either the head or the target. */
  private BlockDevice at(long offset) {
    return offset < HEAD_BYTES ? head : target;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    at(offset).read(offset, into);
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    at(offset).write(offset, from);
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    long inHead = Math.max(0, Math.min(HEAD_BYTES - offset, lengthBytes));
    if (inHead > 0) head.zero(offset, inHead);
    if (lengthBytes > inHead) target.zero(offset + inHead, lengthBytes - inHead);
  }

  @Override
  public long nextData(long offset) throws IOException {
    long found = offset < HEAD_BYTES ? head.nextData(offset) : offset;
    return found < HEAD_BYTES ? found : target.nextData(found);
  }

  @Override
  public void flush() throws IOException {
    head.flush();
    target.flush();
  }

  @Override
  public void close() throws IOException {
    try (head) {
      target.close();
    }
  }

  @Override
  public String toString() {
    return target.toString();
  }
}
