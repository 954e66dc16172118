package io.backstay.nbd;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * A volume as the NBD server sees it. The server calls it only on the export's event loop, in the
 * order in which the requests were read from their connections. Ranges are never empty, lie inside
 * the volume and are multiples of {@link #blockBytesMin()}. Other threads may read its properties
 * (name, size and so on). No method blocks.
 *
 * <p>If a request can be answered immediately, the method returns {@link #DONE} or an NBD errno.
 * Otherwise, it returns {@link #DEFERRED} and calls {@code callback} exactly once, from any thread.
 * Until then, the buffers belong to the export.
 */
public interface Export {
  /** The request completed without error. */
  int DONE = 0;

  /** The request completes later. */
  int DEFERRED = -1;

  /** Receives a deferred reply. Called once, from any thread. */
  interface ReplyCallback {
    /**
     * @param error 0 or an NBD errno
     */
    void complete(int error);
  }

  /** Receives the extents of a range, in order and without gaps, from one thread at a time. */
  interface ExtentConsumer {
    /**
     * @param zero whether the extent reads as zeroes
     * @param hole whether the extent is unallocated
     */
    void add(long lengthBytes, boolean hole, boolean zero);
  }

  String name();

  /**
   * Distinguishes the volume from others with the same name. Client certificates contain this
   * value. Empty if the export is not a volume; only operators may use such an export.
   */
  default Optional<Long> createdVersion() {
    return Optional.empty();
  }

  /** A human-readable description. */
  String description();

  /** A multiple of {@link #blockBytesMin()}. It may grow while clients are connected. */
  long sizeBytes();

  boolean isReadOnly();

  /** A power of two: 512 for volumes, 1 if the size is not a multiple of 512. */
  int blockBytesMin();

  /** Fills the direct buffer from its position to its limit. */
  int read(long offset, ByteBuffer into, ReplyCallback callback);

  /**
   * Writes the remaining bytes of the buffers, in order. On completion, all later reads return the
   * data, and it survives a process crash. With {@code durable}, it also survives a power loss.
   */
  int write(
      long offset, List<ByteBuffer> data, int lengthBytes, boolean durable, ReplyCallback callback);

  /** Makes all previously completed requests durable, on all connections. */
  int flush(ReplyCallback callback);

  /** From now on, the range reads as zeroes. Its space may be freed. */
  int trim(long offset, long lengthBytes, boolean durable, ReplyCallback callback);

  /**
   * From now on the range reads as zeroes.
   *
   * @param keepSpace NBD_CMD_FLAG_NO_HOLE
   * @param onlyIfFast NBD_CMD_FLAG_FAST_ZERO: return ENOTSUP if this is not faster than a normal
   *     write
   */
  int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback);

  /**
   * Called once per batch, after all received requests have been passed to the export, so that the
   * export can wake its other threads once per batch rather than per request.
   */
  default void onBatchEnd() {}

  /**
   * Adds the range's known extents, then replies. The extents may cover only the start of the
   * range. If none is added, the range is reported as one data extent.
   */
  int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback);
}
