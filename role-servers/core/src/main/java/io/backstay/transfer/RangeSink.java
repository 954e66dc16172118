package io.backstay.transfer;

import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The destination of a transfer: an image on an archive, or a restore target. */
public interface RangeSink {
  /**
   * Writes the data blocks of one chunk and makes its other blocks zero. Many threads may call this
   * at the same time, for different ranges.
   *
   * @param checksums CRC32C of each data block, already verified
   * @param data the data blocks without gaps, aligned for direct IO
   */
  void write(Message.ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException;

  /** Whether the sink already has the unchanged blocks omitted from a chunk. */
  default boolean hasUnchangedBlocks() {
    return false;
  }

  /** Zeroes a range. Called in address order. */
  void zero(long offset, long lengthBytes) throws IOException;

  /**
   * Keeps a range's data from an earlier pass, because it matches the source. Called in address
   * order.
   */
  default void keepUnchanged(long offset, long lengthBytes) throws IOException {
    throw new IOException(
        "cannot keep the range at offset %d: there is no earlier data".formatted(offset));
  }

  /**
   * Called when everything below {@code upTo} is written. On return, that data is durable and
   * {@code upTo} is recorded as the resume position. Only one thread may call this at a time.
   */
  void makeDurable(long upTo) throws IOException;
}
