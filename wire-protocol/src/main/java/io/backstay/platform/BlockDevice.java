package io.backstay.platform;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Random access to the bytes of a volume, an image or a log. Thread-safe, but the result of
 * concurrent overlapping writes is undefined, so callers must order them.
 *
 * <p>Offsets are in bytes and must be multiples of {@link #alignmentBytes()}; lengths must be
 * multiples of it too, unless the range ends exactly at {@link #sizeBytes()}. If the alignment is
 * above 1, buffers must be direct and start at an aligned address (use {@link BufferPool}). Later
 * reads see written data immediately. Completed writes survive a power loss only after {@link
 * #flush()} has returned. On a device or in a file system they always survive a process crash, but
 * a pool of disks may lose unflushed writes in a process crash too.
 */
public interface BlockDevice extends Closeable {
  /** Size in bytes when opened or last {@link #refreshSize measured}; never decreases. */
  long sizeBytes();

  /**
   * Checks the size of the device again, because it may have grown since it was opened. If the
   * device has shrunk, the reported size does not change, and reads of the missing part fail.
   *
   * @return the new value of {@link #sizeBytes()}
   */
  default long refreshSize() throws IOException {
    return sizeBytes();
  }

  /**
   * Extends a file with zeroes. All open handles see the new part immediately. The new size is
   * durable after {@link #flush()}.
   *
   * @param newSizeBytes at least the result of {@link #refreshSize()}
   * @throws IOException if the file cannot be extended (a block device never can); in that case
   *     nothing is changed
   * @throws IllegalStateException if the device was opened for reading only
   */
  default void extend(long newSizeBytes) throws IOException {
    throw new IOException("%s cannot be extended".formatted(this));
  }

  /** A power of two between 1 and 4096. */
  int alignmentBytes();

  /**
   * Fills the buffer from its position to its limit. A range outside the device, or an unaligned
   * range or buffer, is a bug in the caller (IllegalArgumentException).
   */
  void read(long offset, ByteBuffer into) throws IOException;

  /**
   * Like {@link #read}, but only if the bytes are in memory. Returns false, without moving the
   * buffer's position, if the read would or might block on a disk. For event loops.
   */
  default boolean readCached(long offset, ByteBuffer into) throws IOException {
    return false;
  }

  /**
   * Writes the buffer from its position to its limit. Not durable before {@link #flush()}. After a
   * failure, any part of the range may contain the new data.
   *
   * @throws NoSpaceException if the disk is full
   * @throws IllegalStateException if the device was opened for reading only
   */
  void write(long offset, ByteBuffer from) throws IOException;

  /** Zeroes the range and frees its space if supported. Not durable before {@link #flush()}. */
  void zero(long offset, long lengthBytes) throws IOException;

  /**
   * The first position at or after {@code offset} that may hold non-zero bytes, aligned down to
   * {@link #alignmentBytes()}; {@link #sizeBytes()} if the rest is known to be zero. A device that
   * cannot tell returns {@code offset}.
   */
  long nextDataOffset(long offset) throws IOException;

  /**
   * Starts writeback of previously written data, so that the next {@link #flush()} has less to do.
   * Only a hint: it guarantees nothing. It may block while the disk is busy.
   */
  default void startWriteback(long offset, long lengthBytes) throws IOException {}

  /**
   * Makes all earlier completed writes durable. After a failure, the state of those writes is
   * unknown: the caller must write the data again and flush again, or stop using the device.
   * Retrying only the flush is not enough.
   */
  void flush() throws IOException;

  @Override
  void close() throws IOException;

  /**
   * For implementations: refuses a range outside of the device.
   *
   * @throws IllegalArgumentException because such a range is a bug in the caller
   */
  default void requireRange(long offset, long lengthBytes) {
    long end = offset + lengthBytes;
    boolean outside = offset < 0 || lengthBytes < 0 || end < 0 || end > sizeBytes();
    int mask = alignmentBytes() - 1;
    boolean misaligned = (offset & mask) != 0 || ((lengthBytes & mask) != 0 && end != sizeBytes());
    if (outside || misaligned) {
      throw new IllegalArgumentException(
          "%s: %d bytes at %d do not fit a device of %d bytes with alignment %d"
              .formatted(this, lengthBytes, offset, sizeBytes(), alignmentBytes()));
    }
  }

  /** For implementations: refuses to shrink a device. */
  default void requireNoShrink(long foundBytes, long newSizeBytes) {
    if (newSizeBytes < foundBytes)
      throw new IllegalArgumentException(
          "%s has %d bytes and cannot be shrunk to %d".formatted(this, foundBytes, newSizeBytes));
  }

  /** For implementations: also refuses a buffer that direct IO cannot use. */
  default void requireRange(long offset, ByteBuffer buffer) {
    requireRange(offset, buffer.remaining());
    if (alignmentBytes() == 1) return;
    if (!buffer.isDirect() || buffer.alignmentOffset(buffer.position(), alignmentBytes()) != 0) {
      throw new IllegalArgumentException(
          "%s: the buffer must be direct and aligned to %d bytes; take it from a BufferPool"
              .formatted(this, alignmentBytes()));
    }
  }
}
