package io.backstay.images;

import io.backstay.transfer.RangeSource;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** The image of a point, while it is read. */
public interface PointImage extends RangeSource, Closeable {
  /** Length of a search without an end: four maps of a sidecar, or 8 MiB of version 1. */
  long LOOK_BYTES = 64L << 30;

  /**
   * Searches only a limited distance, so that the caller can report progress and be stopped. So
   * there may be no data at the returned position.
   */
  @Override
  default long nextData(long offset) throws IOException {
    return nextData(offset, Math.min(sizeBytes(), offset + LOOK_BYTES));
  }

  /**
   * First multiple of 1 MiB at or after {@code offset} whose range may contain data; {@code end} if
   * there is none before it. A range whose checksums are damaged may contain data.
   *
   * @param offset a multiple of 1 MiB
   */
  long nextData(long offset, long end) throws IOException;

  /**
   * Reads one block of 64 KiB, for random access.
   *
   * @param offset a multiple of {@link Payload#BLOCK_BYTES}
   * @param into direct and aligned; its remaining size is that of the block, which may be shorter
   *     at the end
   */
  void readBlock(long offset, ByteBuffer into) throws IOException;

  /**
   * The stored hash and checksums of the range at this offset, if they exist and match this point.
   * This does not read the data.
   *
   * @param offset a multiple of 1 MiB
   */
  default Optional<Sidecar.Entry> stored(long offset) throws IOException {
    return Optional.empty();
  }
}
