package io.backstay.diff;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes a wdiff onto an image: data extents are copied, and zero and discard extents are zeroed.
 * This is idempotent, so an interrupted apply simply starts over. Not thread-safe.
 *
 * <p>A wdiff addresses sectors, but a device may require larger blocks. The blocks at both ends of
 * an extent are then updated by read-modify-write.
 */
public final class DiffApplier {
  private static final int BUFFER_BYTES = 1 << 20;

  private final BlockDevice target;
  private final ByteBuffer aligned = BufferPool.allocateAligned(BUFFER_BYTES);
  private long zeroFrom;
  private long zeroEnd;

  public DiffApplier(BlockDevice target) {
    this.target = target;
  }

  /**
   * Writes all remaining extents of the diffs. The caller must flush the target.
   *
   * @throws DiffBeyondImageException if an extent extends past the end of the image; that extent is
   *     not written
   */
  public void writeAll(MergingDiffReader diffs) throws IOException {
    while (diffs.next()) writeCurrentExtent(diffs);
    finish();
  }

  /** Writes the current extent of the diffs, for callers that report progress. */
  public void writeCurrentExtent(MergingDiffReader diffs) throws IOException {
    long from = diffs.offsetSectors() * LogLayout.SECTOR_BYTES;
    long end = from + (long) diffs.extentLengthSectors() * LogLayout.SECTOR_BYTES;
    if (end > target.sizeBytes())
      throw new DiffBeyondImageException(
          "the diff has %s from byte %d to %d, but %s has only %d bytes"
              .formatted(diffs.kind(), from, end, target, target.sizeBytes()));
    switch (diffs.kind()) {
      case NORMAL -> {
        finish();
        write(from, diffs.decompressedData());
      }
      case ALLZERO, DISCARD -> {
        // A long discard consists of many extents. They are zeroed together.
        if (from != zeroEnd) finish();
        if (zeroFrom == zeroEnd) zeroFrom = from;
        zeroEnd = end;
      }
    }
  }

  /** Writes any deferred zeroes. */
  public void finish() throws IOException {
    if (zeroFrom < zeroEnd) zero(zeroFrom, zeroEnd);
    zeroFrom = 0;
    zeroEnd = 0;
  }

  private void zero(long from, long end) throws IOException {
    long first = Math.min(end, alignUp(from));
    long last = end == target.sizeBytes() ? end : Math.max(first, alignDown(end));
    if (from < first) write(from, zeroes(first - from));
    if (first < last) target.zero(first, last - first);
    if (last < end) write(last, zeroes(end - last));
  }

  private static ByteBuffer zeroes(long bytes) {
    return ByteBuffer.allocateDirect((int) bytes);
  }

  private void write(long from, ByteBuffer data) throws IOException {
    if (target.alignmentBytes() == 1) {
      target.write(from, data);
      return;
    }
    while (data.hasRemaining()) {
      long begin = alignDown(from);
      long end = Math.min(alignUp(from + data.remaining()), begin + BUFFER_BYTES);
      end = Math.min(end, target.sizeBytes());
      int now = (int) Math.min(data.remaining(), end - from);
      aligned.clear().limit((int) (end - begin));
      if (from > begin) load(begin, begin);
      long lastBlock = alignDown(end - 1);
      boolean lastIsFirst = lastBlock == begin && from > begin;
      if (from + now < end && !lastIsFirst) load(begin, lastBlock);
      aligned.put((int) (from - begin), data, data.position(), now);
      target.write(begin, aligned.position(0));
      data.position(data.position() + now);
      from += now;
    }
  }

  /** Reads the block at offset {@code block} into the buffer, which starts at {@code bufferAt}. */
  private void load(long bufferAt, long block) throws IOException {
    int at = (int) (block - bufferAt);
    int length = Math.min(target.alignmentBytes(), aligned.limit() - at);
    target.read(block, aligned.slice(at, length));
  }

  private long alignDown(long offset) {
    return offset & -target.alignmentBytes();
  }

  private long alignUp(long offset) {
    return alignDown(offset + target.alignmentBytes() - 1);
  }
}
