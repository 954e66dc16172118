package io.backstay.storage.log;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.platform.BlockDevice;
import io.backstay.wlog.LogLayout;
import java.io.IOException;

/**
 * Enlarges a volume while clients use it. Each step is durable before the next:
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
final class VolumeResizer {
  /** Bytes zeroed in one step. Stopping the volume waits for the current step to finish. */
  private static final long CLEAR_BYTES = 1 << 30;

  private final String volume;
  private final LogDevice log;
  private final BlockDevice data;
  private final Checkpointer checkpointer;

  VolumeResizer(String volume, LogDevice log, BlockDevice data, Checkpointer checkpointer) {
    this.volume = volume;
    this.log = log;
    this.data = data;
    this.checkpointer = checkpointer;
  }

  long sizeBytes() {
    return log.superSector().volumeSectors() * LogLayout.SECTOR_BYTES;
  }

  /**
   * @throws BackstayException {@code unsupported} if the device cannot grow; nothing was changed
   */
  void extendDataDevice(long bytes) throws BackstayException, IOException {
    if (data.refreshSize() >= bytes) return;
    try {
      data.extend(bytes);
    } catch (IOException e) {
      throw ErrorCode.UNSUPPORTED
          .exception("the data device cannot grow to that size")
          .attempted(new VolumeResizeCheck(volume, sizeBytes(), bytes).describeAttempt())
          .found(e.getMessage())
          .next("specify a size that fits on the file system that holds the volume's data file");
    }
  }

  /**
   * Zeroes the whole new part, even if it already reads as zeroes, because reads may be misleading
   * after a failed flush. The range is not in use yet.
   *
   * @throws BackstayException as in {@link LoggedVolume#resize}; nothing was changed
   */
  void zeroNewRange(long newSizeBytes) throws BackstayException, IOException {
    if (newSizeBytes % LogLayout.LOG_BLOCK != 0)
      throw new IllegalArgumentException(
          "cannot resize %s to %d bytes: the size must be a multiple of %d"
              .formatted(volume, newSizeBytes, LogLayout.LOG_BLOCK));
    long size = sizeBytes();
    VolumeResizeCheck change = new VolumeResizeCheck(volume, size, newSizeBytes);
    change.requireNoShrink();
    change.requireDeviceLargeEnough(data.toString(), data.refreshSize());
    for (long at = size; at < newSizeBytes; at += CLEAR_BYTES)
      data.zero(at, Math.min(CLEAR_BYTES, newSizeBytes - at));
  }

  /** Records the new size after {@link #zeroNewRange}. It is durable when this returns. */
  void recordSize(long newSizeBytes) throws IOException {
    if (newSizeBytes > sizeBytes()) checkpointer.recordSize(newSizeBytes / LogLayout.SECTOR_BYTES);
  }
}
