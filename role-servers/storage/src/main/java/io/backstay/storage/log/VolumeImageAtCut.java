package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.platform.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The data of a volume at a cut. Valid only while the {@link LogApplier} is paused, which keeps
 * later writes off the data device and keeps the entries before the cut in the tail.
 */
public final class VolumeImageAtCut {
  /** A callback that reads the image while the image is valid. */
  public interface ReadAction<T> {
    T read(Cut cut, VolumeImageAtCut image) throws IOException;
  }

  private final TailIndex before = new TailIndex();
  private final LogTail tail;
  private final BlockDevice data;

  /**
   * @param lsid position of the cut; the log must be durable up to there
   */
  VolumeImageAtCut(LogTail tail, BlockDevice data, long lsid) {
    this.tail = tail;
    this.data = data;
    for (TailEntry entry : tail.nextToApply(Integer.MAX_VALUE, Long.MAX_VALUE))
      if (entry.kind() != TailEntry.Kind.PADDING && entry.packLsid() < lsid) before.put(entry);
  }

  /** The buffer must be direct. On return, its position equals its limit. */
  public void read(long offset, ByteBuffer into) throws IOException {
    LoggedVolumeReader.readGaps(data, offset, into, before.read(offset, into, tail.memory()));
    // A failed tail may have lost entries that this read needed.
    if (tail.failure().isPresent())
      throw new IOException("the volume failed while it was being read");
  }
}
