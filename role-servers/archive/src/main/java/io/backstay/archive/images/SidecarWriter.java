package io.backstay.archive.images;

import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Records ranges in a sidecar, in ascending order. The records are durable after {@link #close} and
 * a flush of the sidecar.
 *
 * <p>After a crash, each range has either its old or its new record. This depends on write order:
 * when a hole is filled, its entry is made durable before the map's hole bit is cleared.
 */
public final class SidecarWriter implements AutoCloseable {
  /** Maximum number of maps queued until the entries are flushed (about 2 MiB). */
  private static final int MAPS_MAX = 256;

  private final ImageSidecar sidecar;
  private final List<HoleMap> maps = new ArrayList<>();
  private SidecarSlots page;
  private boolean isPageChanged;
  private boolean mustFlushEntries;

  public SidecarWriter(ImageSidecar sidecar) {
    this.sidecar = sidecar;
  }

  public void putRange(long range, ImageChunk chunk, int[] checksums) throws IOException {
    HoleMap map = mapOf(range);
    ImageSidecar.RangeChecksums.put(changed(range), range, chunk, checksums);
    mustFlushEntries |= map.isHole(range);
    map.setData(range);
  }

  /** Records the ranges in {@code [first, end)} as holes. */
  public void putHoles(long first, long end) throws IOException {
    for (long from = first; from < end; ) {
      HoleMap map = mapOf(from);
      long to = Math.min(end, map.end());
      eraseEntries(map, from, to);
      map.setHoles(from, to);
      from = to;
    }
  }

  /** Erases the old checksums, which would otherwise become valid again if the map were lost. */
  private void eraseEntries(HoleMap map, long from, long to) throws IOException {
    for (long range = from; (range = map.nextWithEntry(range)) < to; range++) {
      if (!pageOf(range).isValid(range)) continue;
      ImageSidecar.RangeChecksums.putZeroes(changed(range), range);
      mustFlushEntries = true;
    }
  }

  /**
   * Rewrites the record of a range, because an interrupted attempt may have left it in only one of
   * the two files.
   *
   * @return the number of blocks in the range that hold data
   */
  public int rewriteRangeEntry(long range) throws IOException {
    HoleMap map = mapOf(range);
    if (map.isHole(range)) return 0;
    map.setData(range);
    return Integer.bitCount(ImageSidecar.RangeChecksums.of(changed(range), range).dataBlocks());
  }

  private HoleMap mapOf(long range) throws IOException {
    if (!maps.isEmpty() && range < maps.getLast().end()) return maps.getLast();
    if (maps.size() == MAPS_MAX) writeAll();
    maps.add(sidecar.readHoleMap(range));
    return maps.getLast();
  }

  private SidecarSlots pageOf(long range) throws IOException {
    if (page != null && range < page.end()) return page;
    writePage();
    long first = range - range % SidecarSlots.SLOTS_PER_PAGE;
    page = sidecar.readEntries(first, first + SidecarSlots.SLOTS_PER_PAGE);
    return page;
  }

  private SidecarSlots changed(long range) throws IOException {
    SidecarSlots slots = pageOf(range);
    isPageChanged = true;
    return slots;
  }

  private void writePage() throws IOException {
    if (isPageChanged) sidecar.write(page);
    isPageChanged = false;
  }

  private void writeAll() throws IOException {
    // Dequeue the maps first: close must not write them after a failed write or flush.
    List<HoleMap> waiting = List.copyOf(maps);
    maps.clear();
    writePage();
    if (mustFlushEntries) sidecar.flush();
    mustFlushEntries = false;
    for (HoleMap map : waiting) sidecar.write(map);
  }

  @Override
  public void close() throws IOException {
    writeAll();
  }
}
