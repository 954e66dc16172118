package io.backstay.sim.flow;

import io.backstay.sim.InvariantViolation;
import io.backstay.sim.log.VolumeHistory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The data that each sector of an export may contain: the point's data, or later client writes
 * (rule X8). Acknowledged writes survive a process crash, and flushed writes survive a power loss.
 * Beyond that, a sector may contain the data of any later request.
 */
final class ExportContentModel {
  private final String export;
  private final long[] base;
  private final Map<Integer, List<Write>> since = new TreeMap<>();
  private long numbers;

  /** A write of zeroes, or of data that identifies the write. */
  static final class Write {
    private final long number;
    private final int from;
    private final int to;
    private final boolean zero;
    private boolean acknowledged;
    private boolean durable;

    private Write(long number, int from, int to, boolean zero) {
      this.number = number;
      this.from = from;
      this.to = to;
      this.zero = zero;
    }

    private long found() {
      return zero ? 0 : number;
    }

    void acknowledged(boolean durably) {
      acknowledged = true;
      durable |= durably;
    }

    @Override
    public String toString() {
      return "%s %x of sectors %d..%d".formatted(zero ? "zeroes" : "write", number, from, to - 1);
    }
  }

  /**
   * @param point for each sector, the number of its write in the volume
   * @param numbers writes to the export have higher numbers
   */
  ExportContentModel(String export, long[] point, long numbers) {
    this.export = export;
    this.base = point;
    this.numbers = numbers;
  }

  int sectors() {
    return base.length;
  }

  Write write(int from, int to, boolean zero) {
    Write write = new Write(++numbers, from, to, zero);
    for (int s = from; s < to; s++) since.computeIfAbsent(s, _ -> new ArrayList<>()).add(write);
    return write;
  }

  static void fill(Write write, ByteBuffer into) {
    for (int s = write.from; s < write.to; s++) VolumeHistory.fill(write.number, s, into);
  }

  /** The argument for {@link #onFlushed} when the flush that starts now is acknowledged. */
  List<Write> beginFlush() {
    return since.values().stream()
        .flatMap(List::stream)
        .filter(write -> write.acknowledged && !write.durable)
        .distinct()
        .toList();
  }

  static void onFlushed(List<Write> flushing) {
    flushing.forEach(write -> write.durable = true);
  }

  /** The argument for {@link #checkRead} when the read that starts now is answered. */
  int[] beginRead(int from, int to) {
    int[] least = new int[to - from];
    for (int s = from; s < to; s++) least[s - from] = newest(s, false);
    return least;
  }

  /** Index of a sector's newest acknowledged or durable write; -1 if there is none. */
  private int newest(int sector, boolean durable) {
    List<Write> writes = since.getOrDefault(sector, List.of());
    int i = writes.size() - 1;
    while (i >= 0 && !(durable ? writes.get(i).durable : writes.get(i).acknowledged)) i--;
    return i;
  }

  void checkRead(int from, int[] reading, ByteBuffer bytes) {
    for (int i = 0; i < reading.length; i++)
      require(from + i, reading[i], VolumeHistory.writeNumberIn(bytes, i, from + i), "a read");
  }

  void checkZero(int from, int to) {
    for (int s = from; s < to; s++) require(s, newest(s, false), 0, "its extents");
  }

  private void require(int sector, int least, long found, String where) {
    List<Write> writes = since.getOrDefault(sector, List.of());
    boolean may = least < 0 && base[sector] == found;
    for (int i = Math.max(0, least); i < writes.size(); i++) may |= writes.get(i).found() == found;
    if (may) return;
    throw new InvariantViolation(
        "1",
        "%s, %s: sector %d has write %x, the point has %x, over it were asked %s, promised up to number %d of these"
            .formatted(export, where, sector, found, base[sector], writes, least + 1));
  }

  /**
   * Checks the data in the next process, which then becomes the expected data. After a process
   * crash, unflushed data is still only in the page cache, so a later power loss may discard it.
   */
  void checkAfterRestart(ByteBuffer all, boolean afterPowerLoss) {
    for (int s = 0; s < base.length; s++) {
      long found = VolumeHistory.writeNumberIn(all, s, s);
      require(s, newest(s, afterPowerLoss), found, "the next process");
      if (afterPowerLoss) {
        base[s] = found;
      } else if (since.containsKey(s)) {
        Write survivor = new Write(found, s, s + 1, found == 0);
        survivor.acknowledged(false);
        since.get(s).add(survivor);
      }
    }
    if (afterPowerLoss) since.clear();
  }
}
