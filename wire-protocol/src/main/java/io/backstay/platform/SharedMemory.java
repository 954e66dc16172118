package io.backstay.platform;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Memory that survives a process crash, but not a power loss: a mapped file in a tmpfs. It is all
 * zero when it is created.
 *
 * <p>All threads may use it, but must coordinate writes to the same bytes. Write order is preserved
 * if the process crashes: if a {@link #writeLong} is visible, so are all earlier writes by the same
 * thread.
 */
public interface SharedMemory extends Closeable {
  /** The size, which is a multiple of 4096 and at most 2^31 - 4096. */
  int sizeBytes();

  /** Copies the buffer's bytes from its position to its limit. Does not change the buffer. */
  void put(int offset, ByteBuffer from);

  /**
   * A direct little-endian buffer over the same memory, with the same alignment as {@code offset}.
   * Use it only for reading, and write with {@link #put} and {@link #writeLong}.
   */
  ByteBuffer slice(int offset, int lengthBytes);

  /**
   * Reads a long at an 8-byte-aligned offset. All writes before the matching {@link #writeLong} are
   * then visible.
   */
  long readLong(int offset);

  /** Writes a long at an 8-byte-aligned offset, ordered after this thread's earlier writes. */
  void writeLong(int offset, long value);

  /** Does not delete the memory. Afterwards, neither this object nor its slices may be used. */
  @Override
  void close() throws IOException;
}
