package io.backstay.images;

import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Records ranges in a sidecar, in ascending order. They are durable after {@link #close} and a
 * flush of the sidecar.
 *
 * <p>After a crash, each range has either its old or its new record. This needs an order: when a
 * hole gets data, its entry is durable before the map stops calling it a hole.
 */
public final class SidecarWriting implements AutoCloseable {
  /** Maps that wait to be written after one flush of the entries: about 2 MiB of memory. */
  private static final int MAPS_MAX = 256;

  private final Sidecar sidecar;
  private final List<HoleMap> maps = new ArrayList<>();
  private Slots page;
  private boolean isPageChanged;
  private boolean mustFlushEntries;

  public SidecarWriting(Sidecar sidecar) {
    this.sidecar = sidecar;
  }

  public void put(long range, ImageChunk chunk, int[] checksums) throws IOException {
    HoleMap map = mapOf(range);
    Sidecar.Entry.put(changed(range), range, chunk, checksums);
    mustFlushEntries |= map.isHole(range);
    map.setData(range);
  }

  /** Records the ranges from {@code first} up to, but not including, {@code end} as holes. */
  public void putHoles(long first, long end) throws IOException {
    if (!sidecar.hasMaps()) {
      for (long range = first; range < end; range++) Sidecar.Entry.putZeroes(changed(range), range);
      return;
    }
    for (long from = first; from < end; ) {
      HoleMap map = mapOf(from);
      long to = Math.min(end, map.end());
      eraseEntries(map, from, to);
      map.setHoles(from, to);
      from = to;
    }
  }

  /** Otherwise, the old checksums would count again if the map were lost. */
  private void eraseEntries(HoleMap map, long from, long to) throws IOException {
    for (long range = from; (range = map.nextWithEntry(range)) < to; range++) {
      if (!pageOf(range).isValid(range)) continue;
      Sidecar.Entry.putZeroes(changed(range), range);
      mustFlushEntries = true;
    }
  }

  /**
   * Writes the record of a range again, because an interrupted attempt may have left it in only one
   * of the two files.
   *
   * @return number of its blocks with data
   */
  public int keep(long range) throws IOException {
    HoleMap map = mapOf(range);
    if (map.isHole(range)) return 0;
    map.setData(range);
    return Integer.bitCount(Sidecar.Entry.of(changed(range), range).dataBlocks());
  }

  private HoleMap mapOf(long range) throws IOException {
    if (!maps.isEmpty() && range < maps.getLast().end()) return maps.getLast();
    if (maps.size() == MAPS_MAX) writeAll();
    maps.add(sidecar.readMap(range));
    return maps.getLast();
  }

  private Slots pageOf(long range) throws IOException {
    if (page != null && range < page.end()) return page;
    writePage();
    long first = range - range % Slots.IN_PAGE;
    page = sidecar.readEntries(first, first + Slots.IN_PAGE);
    return page;
  }

  private Slots changed(long range) throws IOException {
    Slots slots = pageOf(range);
    isPageChanged = true;
    return slots;
  }

  private void writePage() throws IOException {
    if (isPageChanged) sidecar.write(page);
    isPageChanged = false;
  }

  private void writeAll() throws IOException {
    // Taken out first: after a failed write or flush, close must not write these maps.
    List<HoleMap> waiting = List.copyOf(maps);
    maps.clear();
    writePage();
    if (mustFlushEntries) sidecar.flush();
    mustFlushEntries = false;
    for (HoleMap map : waiting) sidecar.write(map);
  }

  /** Writes the remaining records. */
  @Override
  public void close() throws IOException {
    writeAll();
  }
}
