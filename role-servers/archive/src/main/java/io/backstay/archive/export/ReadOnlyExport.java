package io.backstay.archive.export;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A read-only export of a point. Cached pages are served on the event loop, all others by a thread
 * pool; see {@link PageCache}.
 */
final class ReadOnlyExport implements Export {
  private static final Logger LOG = LoggerFactory.getLogger(ReadOnlyExport.class);
  private static final int SECTOR_BYTES = 512;

  private final String name;
  private final String description;
  private final CachedPointReader point;

  ReadOnlyExport(String name, String description, CachedPointReader point) {
    this.name = name;
    this.description = description;
    this.point = point;
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String description() {
    return description;
  }

  @Override
  public long sizeBytes() {
    return point.sizeBytes();
  }

  @Override
  public boolean isReadOnly() {
    return true;
  }

  @Override
  public int blockBytesMin() {
    return blockBytesMin(sizeBytes());
  }

  /** A plain volume may be a file whose size is not a multiple of 512. */
  static int blockBytesMin(long sizeBytes) {
    return sizeBytes % SECTOR_BYTES == 0 ? SECTOR_BYTES : 1;
  }

  @Override
  public int read(long offset, ByteBuffer into, ReplyCallback callback) {
    return point.read(offset, into, callback);
  }

  @Override
  public int write(
      long offset,
      List<ByteBuffer> data,
      int lengthBytes,
      boolean durable,
      ReplyCallback callback) {
    return Errno.EPERM;
  }

  /** There are no writes to flush. */
  @Override
  public int flush(ReplyCallback callback) {
    return DONE;
  }

  @Override
  public int trim(long offset, long lengthBytes, boolean durable, ReplyCallback callback) {
    return Errno.EPERM;
  }

  @Override
  public int writeZeroes(
      long offset,
      long lengthBytes,
      boolean keepSpace,
      boolean onlyIfFast,
      boolean durable,
      ReplyCallback callback) {
    return Errno.EPERM;
  }

  @Override
  public int extents(long offset, long lengthBytes, ExtentConsumer into, ReplyCallback callback) {
    long end = offset + Math.min(lengthBytes, ExtentWalker.RANGE_BYTES_MAX);
    point
        .executor()
        .submit(() -> {
          try {
            ExtentWalker.reportExtents(point.reader(), offset, end, into);
            callback.complete(DONE);
          } catch (IOException | RuntimeException e) {
            LOG.error("cannot determine where {} has holes", name, e);
            callback.complete(Errno.EIO);
          }
        });
    return DEFERRED;
  }
}
