package io.backstay.transfer;

import io.backstay.platform.BufferPool;
import java.io.IOException;

/** A live volume or stored image that can be read in ranges, by any thread at any time. */
public interface RangeSource {
  long sizeBytes();

  /**
   * The offset of the first range at or after {@code offset} that may differ from the receiver's
   * copy. Returns a multiple of 1 MiB, or {@link #sizeBytes()} if there is no such range.
   */
  default long nextChangedOffset(long offset) {
    return offset;
  }

  /**
   * The offset of the first range at or after {@code offset} that may contain data. Returns a
   * multiple of 1 MiB, or {@link #sizeBytes()} if there is no such range.
   */
  long nextDataOffset(long offset) throws IOException;

  /**
   * Reads the range that begins at {@code offset}, a multiple of 1 MiB.
   *
   * @param lease owned by this method from now on; released with the payload, or immediately if the
   *     range is all zeroes or the read fails
   */
  ImageRange read(long offset, BufferPool.Lease lease) throws IOException;
}
