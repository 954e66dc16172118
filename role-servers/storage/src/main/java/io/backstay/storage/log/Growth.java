package io.backstay.storage.log;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.SizeChange;
import io.backstay.seam.BlockDevice;
import io.backstay.wlog.LogLayout;
import java.io.IOException;

/**
 * Enlarges a volume while clients use it (rule L9). Each step is durable before the next:
 *
 * <pre>
 *   enlarge the data device and fill the new part with zeroes
 *   write the new size to the super sector: now clients and redo may use the new part
 * </pre>
 *
 * <p>If the process crashes in between, the volume keeps its old size on a larger device. The next
 * attempt continues from there.
 *
 * <p>The new part is filled with zeroes even if another program enlarged the device, because that
 * part may contain arbitrary data. The archives also zero-fill the new part of their images.
 */
record Growth(String volume, LogDevice log, BlockDevice data, Checkpointer checkpointer) {
  /** Bytes zeroed in one step. Stopping the volume waits for the current step to finish. */
  private static final long CLEAR_BYTES = 1 << 30;

  long sizeBytes() {
    return log.stored().volumeSectors() * LogLayout.SECTOR_BYTES;
  }

  /**
   * @throws RefusedException {@code unsupported} if the device cannot grow; nothing was changed
   */
  void lengthenData(long bytes) throws RefusedException, IOException {
    if (data.remeasure() >= bytes) return;
    try {
      data.extend(bytes);
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNSUPPORTED, "the data device cannot grow to that size")
              .attempted(new SizeChange(volume, sizeBytes(), bytes).attempted())
              .found(e.getMessage())
              .next(
                  "specify a size that fits on the file system that holds the volume's data file"));
    }
  }

  /**
   * Zeroes the whole new part, even if it already reads as zeroes, because reads may be misleading
   * after a failed flush. The range is not in use yet.
   *
   * @throws RefusedException as in {@link LoggedVolume#resize}; nothing was changed
   */
  void clear(long newSizeBytes) throws RefusedException, IOException {
    if (newSizeBytes % LogLayout.LOG_BLOCK != 0)
      throw new IllegalArgumentException(
          "cannot resize %s to %d bytes: the size must be a multiple of %d"
              .formatted(volume, newSizeBytes, LogLayout.LOG_BLOCK));
    long size = sizeBytes();
    SizeChange change = new SizeChange(volume, size, newSizeBytes);
    change.requireGrowth();
    change.requireRoom(data.toString(), data.remeasure());
    for (long at = size; at < newSizeBytes; at += CLEAR_BYTES)
      data.zero(at, Math.min(CLEAR_BYTES, newSizeBytes - at));
  }

  /** Records the new size after {@link #clear}. It is durable when this returns. */
  void record(long newSizeBytes) throws IOException {
    if (newSizeBytes > sizeBytes()) checkpointer.grow(newSizeBytes / LogLayout.SECTOR_BYTES);
  }
}
