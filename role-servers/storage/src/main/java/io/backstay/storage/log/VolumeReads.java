package io.backstay.storage.log;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a logged volume: the newest data from the tail, the rest from the data device, never from
 * the log. The tail is read first: any data evicted from it in the meantime is already on the data
 * device.
 */
record VolumeReads(String volume, Tail tail, BlockDevice data, Time time) {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeReads.class);

  /** See {@link Export#read}. */
  int read(long offset, ByteBuffer into, Export.Answer answer) {
    List<Gaps.Gap> gaps = tail.read(offset, into).missing();
    for (int i = 0; i < gaps.size(); i++) {
      Gaps.Gap gap = gaps.get(i);
      try {
        if (!data.readNow(gap.start(), slice(into, offset, gap))) {
          List<Gaps.Gap> rest = List.copyOf(gaps.subList(i, gaps.size()));
          time.offload(volume + "/read", () -> readSlowly(offset, into, rest, answer));
          return Export.LATER;
        }
      } catch (IOException e) {
        LOG.warn("volume {}: a read failed", volume, e);
        return Errno.EIO;
      }
    }
    into.position(into.limit());
    return Export.DONE;
  }

  /** Reads parts that are not in the page cache, on a thread that may wait for the disk. */
  private void readSlowly(long offset, ByteBuffer into, List<Gaps.Gap> gaps, Export.Answer answer) {
    try {
      for (Gaps.Gap gap : gaps) data.read(gap.start(), slice(into, offset, gap));
      into.position(into.limit());
      answer.done(Export.DONE);
    } catch (IOException e) {
      LOG.warn("volume {}: a read failed", volume, e);
      answer.done(Errno.EIO);
    }
  }

  /**
   * Reads on the calling thread, which may block on the disk. The buffer must be direct.
   *
   * @return an entry number: the data just read survives a power loss once all earlier entries are
   *     durable. Data from the data device is always durable in the log (rule L4)
   */
  long readWaiting(long offset, ByteBuffer into) throws IOException {
    Overlay.Found found = tail.read(offset, into);
    rest(data, offset, into, found);
    return found.end();
  }

  static void rest(BlockDevice data, long offset, ByteBuffer into, Overlay.Found found)
      throws IOException {
    for (Gaps.Gap gap : found.missing()) data.read(gap.start(), slice(into, offset, gap));
    into.position(into.limit());
  }

  private static ByteBuffer slice(ByteBuffer into, long offset, Gaps.Gap gap) {
    return into.slice(into.position() + (int) (gap.start() - offset), gap.lengthBytes());
  }

  void extents(long offset, long lengthBytes, Export.Extents into) {
    long[] at = {offset};
    tail.pieces(
        offset,
        offset + lengthBytes,
        (from, to, entry) -> {
          onDevice(at[0], from, into);
          boolean zero = entry.kind() == Entry.Kind.DISCARD;
          into.add(to - from, zero, zero);
          at[0] = to;
        });
    onDevice(at[0], offset + lengthBytes, into);
  }

  private void onDevice(long from, long to, Export.Extents into) {
    if (from == to) return;
    try {
      long next = Math.min(to, Math.max(from, data.nextData(from)));
      if (next > from) into.add(next - from, true, true);
      if (to > next) into.add(to - next, false, false);
    } catch (IOException e) {
      into.add(to - from, false, false);
    }
  }

  /** The first position in {@code [from, to)} that may contain data, or {@code to} if none. */
  long nextData(long from, long to) throws IOException {
    long onDevice = Math.clamp(data.nextData(from), from, to);
    if (onDevice == from) return from;
    // Query the device again: a write may have just moved from the tail to the device.
    long inTail = tail.nextWrite(from, onDevice);
    return Math.clamp(data.nextData(from), from, inTail);
  }
}
