package io.backstay.platform;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/** An append-only file. Not thread-safe. */
public interface AppendFile extends Closeable {
  long sizeBytes() throws IOException;

  /**
   * Appends the buffer from its position to its limit. Not durable before {@link #sync()}. After a
   * failure, the data may have been partly appended.
   *
   * @throws NoSpaceException if the disk is full
   */
  void append(ByteBuffer content) throws IOException;

  /**
   * Extends the file, and allocates the disk space immediately. The content of the new part is
   * undefined. After a failure, the file is not extended.
   *
   * @throws NoSpaceException if the disk does not have this much space
   */
  void allocate(long bytes) throws IOException;

  /** Makes all appended bytes durable. After a failure, discard the file and write a new one. */
  void sync() throws IOException;

  /** Truncates the file, to remove a torn tail that was found when reading. */
  void truncate(long sizeBytes) throws IOException;

  @Override
  void close() throws IOException;
}
