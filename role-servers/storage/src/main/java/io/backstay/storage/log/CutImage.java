package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.seam.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The data of a volume at a cut (rule P13). Valid only while the {@link Applier} is paused, which
 * keeps later writes off the data device and keeps the entries before the cut in the tail.
 */
public final class CutImage {
  /** A callback that reads the image while the image is valid. */
  public interface Reading<T> {
    T read(Cut cut, CutImage image) throws IOException;
  }

  private final Overlay before = new Overlay();
  private final Tail tail;
  private final BlockDevice data;

  /**
   * @param lsid position of the cut; the log must be durable up to there
   */
  CutImage(Tail tail, BlockDevice data, long lsid) {
    this.tail = tail;
    this.data = data;
    for (Entry entry : tail.toApply(Integer.MAX_VALUE, Long.MAX_VALUE))
      if (entry.kind() != Entry.Kind.PADDING && entry.pack() < lsid) before.put(entry);
  }

  /** The buffer must be direct. On return, its position equals its limit. */
  public void read(long offset, ByteBuffer into) throws IOException {
    VolumeReads.rest(data, offset, into, before.read(offset, into, tail.memory()));
    // A failed tail may have lost entries that this read needed.
    if (tail.failure().isPresent())
      throw new IOException("the volume failed while it was being read");
  }
}
