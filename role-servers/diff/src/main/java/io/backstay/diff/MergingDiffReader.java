package io.backstay.diff;

import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;

/**
 * Reads several wdiffs as one: for each sector, the newest data or zeroes, in address order.
 *
 * <p>The merge sweeps across the volume. At each address, the newest wdiff with an extent there
 * wins, until that extent ends or an extent of a newer wdiff starts. Older extents are trimmed, and
 * their remaining parts keep their kind and data. Extents are not joined. If an extent is
 * completely covered by newer ones, its payload is never read or decompressed.
 *
 * <p>Memory: for each input, a window of 128 KiB, plus the decompressed record if its extent was
 * trimmed. Memory use does not depend on the file sizes. If there are too many inputs to open at
 * once, merge them in groups. Not thread-safe.
 */
public final class MergingDiffReader implements Closeable {
  private static final ByteBuffer NO_DATA = ByteBuffer.allocateDirect(0);

  private final List<Cursor> cursors = new ArrayList<>();
  private final CodecSet codecs = new CodecSet();

  /** Inputs whose current extent starts after the sweep position. */
  private final PriorityQueue<Cursor> pending =
      new PriorityQueue<>(
          Comparator.comparingLong((Cursor cursor) -> cursor.diffExtent.offsetSectors()));

  /** Inputs whose current extent has begun, newest first. Some extents may have ended already. */
  private final PriorityQueue<Cursor> active =
      new PriorityQueue<>(Comparator.comparingInt((Cursor cursor) -> cursor.age).reversed());

  private long sector;
  private Cursor winner;
  private DiffExtent current;

  private static final class Cursor {
    final DiffExtentReader source;
    final int age;
    DiffExtent diffExtent;

    Cursor(DiffExtentReader source, int age) {
      this.source = source;
      this.age = age;
    }

    boolean advance() throws IOException {
      Optional<DiffExtent> next = source.next();
      next.ifPresent(found -> diffExtent = found);
      return next.isPresent();
    }
  }

  /**
   * @param oldestFirst the inputs, in the order in which they are applied; closed when this object
   *     is closed, or if this call fails
   */
  public MergingDiffReader(List<? extends DiffExtentReader> oldestFirst) throws IOException {
    for (DiffExtentReader source : oldestFirst) cursors.add(new Cursor(source, cursors.size()));
    try {
      for (Cursor cursor : cursors) if (cursor.advance()) pending.add(cursor);
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /** Moves to the next extent. If there is none, returns false and stays after the last one. */
  public boolean next() throws IOException {
    enter();
    if (active.isEmpty()) {
      if (pending.isEmpty()) return false;
      sector = pending.peek().diffExtent.offsetSectors();
      enter();
    }
    winner = active.peek();
    long end = winner.diffExtent.endSectors();
    while (!pending.isEmpty() && pending.peek().diffExtent.offsetSectors() < end) {
      Cursor beginning = pending.poll();
      active.add(beginning);
      if (beginning.age > winner.age) end = beginning.diffExtent.offsetSectors();
    }
    current = winner.diffExtent.slice(sector, end);
    sector = end;
    return true;
  }

  /**
   * Adds all inputs whose extent starts at or before the sweep position, and removes finished
   * extents from the top of the queue.
   */
  private void enter() throws IOException {
    while (!pending.isEmpty() && pending.peek().diffExtent.offsetSectors() <= sector)
      active.add(pending.poll());
    while (!active.isEmpty() && active.peek().diffExtent.endSectors() <= sector) {
      Cursor ended = active.poll();
      if (!advanceBeyondSweep(ended)) continue;
      if (ended.diffExtent.offsetSectors() <= sector) active.add(ended);
      else pending.add(ended);
    }
  }

  private boolean advanceBeyondSweep(Cursor cursor) throws IOException {
    while (cursor.advance()) if (cursor.diffExtent.endSectors() > sector) return true;
    return false;
  }

  /** Start of the current extent. */
  public long offsetSectors() {
    return current.offsetSectors();
  }

  public int extentLengthSectors() {
    return current.sectors();
  }

  public Kind kind() {
    return current.kind();
  }

  /** The data of the current extent, as a direct buffer. Valid until {@link #next()}. */
  public ByteBuffer decompressedData() throws IOException {
    ByteBuffer whole = winner.source.decompressedData(codecs);
    int from = (int) (current.offsetSectors() - winner.diffExtent.offsetSectors());
    return whole.slice(from * LogLayout.SECTOR_BYTES, current.sectors() * LogLayout.SECTOR_BYTES);
  }

  /** The merged diff's session, taken from the newest input. Requires at least one input. */
  public SessionUuid sessionUuid() {
    return cursors.getLast().source.sessionUuid();
  }

  /**
   * Writes all remaining extents. A payload that is used in full and already has the requested
   * compression is copied without being decompressed. The caller must finish the writer.
   */
  public void writeTo(DiffWriter out) throws IOException {
    while (next()) writeCurrentTo(out);
  }

  /** Writes the current extent, for callers that report progress. */
  public void writeCurrentTo(DiffWriter out) throws IOException {
    if (kind() != Kind.NORMAL) {
      out.add(offsetSectors(), extentLengthSectors(), kind(), NO_DATA);
    } else if (current.isWhole()
        && current.record().compression() == out.compression()
        && current.sectors() <= DiffRecord.WRITTEN_SECTORS_MAX) {
      out.addEncodedRecord(current.record(), winner.source.storedPayload());
    } else {
      out.add(offsetSectors(), extentLengthSectors(), kind(), decompressedData());
    }
  }

  @Override
  public void close() throws IOException {
    codecs.close();
    IOException failed = null;
    for (Cursor cursor : cursors) {
      try {
        cursor.source.close();
      } catch (IOException e) {
        if (failed == null) failed = e;
      }
    }
    if (failed != null) throw failed;
  }
}
