package io.backstay.storage.log;

import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Env;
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
final class LoggedVolumeReader {
  private static final Logger LOG = LoggerFactory.getLogger(LoggedVolumeReader.class);

  private final String volume;
  private final LogTail tail;
  private final BlockDevice data;
  private final Env env;

  LoggedVolumeReader(String volume, LogTail tail, BlockDevice data, Env env) {
    this.volume = volume;
    this.tail = tail;
    this.data = data;
    this.env = env;
  }

  /** See {@link Export#read}. */
  int read(long offset, ByteBuffer into, Export.ReplyCallback callback) {
    List<UncoveredRangeFinder.Gap> gaps = tail.read(offset, into).missing();
    for (int i = 0; i < gaps.size(); i++) {
      UncoveredRangeFinder.Gap gap = gaps.get(i);
      try {
        if (!data.readCached(gap.start(), slice(into, offset, gap))) {
          List<UncoveredRangeFinder.Gap> rest = List.copyOf(gaps.subList(i, gaps.size()));
          env.offloadDiskIo(volume + "/read", () -> readSlowly(offset, into, rest, callback));
          return Export.DEFERRED;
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
  private void readSlowly(
      long offset,
      ByteBuffer into,
      List<UncoveredRangeFinder.Gap> gaps,
      Export.ReplyCallback callback) {
    try {
      for (UncoveredRangeFinder.Gap gap : gaps) data.read(gap.start(), slice(into, offset, gap));
      into.position(into.limit());
      callback.complete(Export.DONE);
    } catch (IOException e) {
      LOG.warn("volume {}: a read failed", volume, e);
      callback.complete(Errno.EIO);
    }
  }

  /**
   * Reads on the calling thread, which may block on the disk. The buffer must be direct.
   *
   * @return an entry number: the data just read survives a power loss once all earlier entries are
   *     durable. Data from the data device is always durable in the log
   */
  long readBlocking(long offset, ByteBuffer into) throws IOException {
    TailIndex.ReadResult readResult = tail.read(offset, into);
    readGaps(data, offset, into, readResult);
    return readResult.end();
  }

  static void readGaps(
      BlockDevice data, long offset, ByteBuffer into, TailIndex.ReadResult readResult)
      throws IOException {
    for (UncoveredRangeFinder.Gap gap : readResult.missing())
      data.read(gap.start(), slice(into, offset, gap));
    into.position(into.limit());
  }

  private static ByteBuffer slice(ByteBuffer into, long offset, UncoveredRangeFinder.Gap gap) {
    return into.slice(into.position() + (int) (gap.start() - offset), gap.lengthBytes());
  }

  void extents(long offset, long lengthBytes, Export.ExtentConsumer into) {
    long[] at = {offset};
    tail.forEachExtent(
        offset,
        offset + lengthBytes,
        (from, to, entry) -> {
          addDeviceExtents(at[0], from, into);
          boolean zero = entry.kind() == TailEntry.Kind.DISCARD;
          into.add(to - from, zero, zero);
          at[0] = to;
        });
    addDeviceExtents(at[0], offset + lengthBytes, into);
  }

  private void addDeviceExtents(long from, long to, Export.ExtentConsumer into) {
    if (from == to) return;
    try {
      long next = Math.min(to, Math.max(from, data.nextDataOffset(from)));
      if (next > from) into.add(next - from, true, true);
      if (to > next) into.add(to - next, false, false);
    } catch (IOException e) {
      into.add(to - from, false, false);
    }
  }

  /** The first position in {@code [from, to)} that may contain data, or {@code to} if none. */
  long nextDataOffset(long from, long to) throws IOException {
    long onDevice = Math.clamp(data.nextDataOffset(from), from, to);
    if (onDevice == from) return from;
    // Query the device again: a write may have just moved from the tail to the device.
    long inTail = tail.nextWrittenOffset(from, onDevice);
    return Math.clamp(data.nextDataOffset(from), from, inTail);
  }
}
