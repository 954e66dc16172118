package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Appends ranges, in any order, and tables to a section file. It never overwrites anything, so a
 * table that was once durable stays valid. Thread-safe.
 */
final class SectionAppender implements Closeable {
  private final BlockDevice device;
  private final CloseableLock lock = new CloseableLock();
  private final List<RangeEntry> ranges;
  private SectionTable table;
  private volatile boolean isDirty;

  /**
   * @param table the initial content, with the version before the first one that is written
   */
  SectionAppender(BlockDevice device, SectionTable table) {
    this.device = device;
    this.table = table;
    this.ranges = new ArrayList<>(table.ranges());
  }

  /** Whether a range has changed since the last table. */
  boolean isDirty() {
    return isDirty;
  }

  RangeEntry rangeAt(long offset) {
    try (var _ = lock.acquire()) {
      return ranges.get(SectionTable.indexOf(offset));
    }
  }

  /** Records a range that has no frames in this file. */
  void put(long offset, RangeEntry range) {
    try (var _ = lock.acquire()) {
      ranges.set(SectionTable.indexOf(offset), range);
      isDirty = true;
    }
  }

  /**
   * @param frames an aligned buffer that starts with the range's frames and their padding
   */
  void append(long offset, RangeEntry range, ByteBuffer frames) throws IOException {
    try (var _ = lock.acquire()) {
      put(offset, range.withPosition(write(frames.slice(0, range.fileBytes()))));
    }
  }

  /** Appends the next version of the table. The result is durable once its device is flushed. */
  SectionFile appendTable(Scratch scratch) throws IOException {
    try (var _ = lock.acquire()) {
      table =
          new SectionTable(
              table.fileId(),
              table.imageId(),
              table.baseId(),
              table.number(),
              table.version() + 1,
              ranges);
      byte[] bytes = table.encode();
      write(scratch.io().put(bytes).put(bytes).flip());
      isDirty = false;
      return new SectionFile(device, table, device.sizeBytes());
    }
  }

  private long write(ByteBuffer bytes) throws IOException {
    if (!bytes.hasRemaining()) return 0;
    long position = Pages.roundUp(device.sizeBytes());
    device.extend(position + bytes.remaining());
    device.write(position, bytes);
    return position;
  }

  @Override
  public void close() throws IOException {
    device.close();
  }
}
