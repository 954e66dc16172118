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
public final class DiffMerge implements Closeable {
  private static final ByteBuffer NO_DATA = ByteBuffer.allocateDirect(0);

  private final List<Head> heads = new ArrayList<>();
  private final Codecs codecs = new Codecs();

  /** Inputs whose current extent starts after the sweep position. */
  private final PriorityQueue<Head> ahead =
      new PriorityQueue<>(Comparator.comparingLong((Head head) -> head.stretch.offsetSectors()));

  /** Inputs whose current extent has begun, newest first. Some extents may have ended already. */
  private final PriorityQueue<Head> begun =
      new PriorityQueue<>(Comparator.comparingInt((Head head) -> head.age).reversed());

  private long sector;
  private Head winner;
  private Stretch current;

  private static final class Head {
    final DiffSource source;
    final int age;
    Stretch stretch;

    Head(DiffSource source, int age) {
      this.source = source;
      this.age = age;
    }

    boolean advance() throws IOException {
      Optional<Stretch> next = source.next();
      next.ifPresent(found -> stretch = found);
      return next.isPresent();
    }
  }

  /**
   * @param oldestFirst the inputs, in the order in which they are applied; closed when this object
   *     is closed, or if this call fails
   */
  public DiffMerge(List<? extends DiffSource> oldestFirst) throws IOException {
    for (DiffSource source : oldestFirst) heads.add(new Head(source, heads.size()));
    try {
      for (Head head : heads) if (head.advance()) ahead.add(head);
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /** Moves to the next extent. If there is none, returns false and stays after the last one. */
  public boolean next() throws IOException {
    enter();
    if (begun.isEmpty()) {
      if (ahead.isEmpty()) return false;
      sector = ahead.peek().stretch.offsetSectors();
      enter();
    }
    winner = begun.peek();
    long end = winner.stretch.endSectors();
    while (!ahead.isEmpty() && ahead.peek().stretch.offsetSectors() < end) {
      Head beginning = ahead.poll();
      begun.add(beginning);
      if (beginning.age > winner.age) end = beginning.stretch.offsetSectors();
    }
    current = winner.stretch.between(sector, end);
    sector = end;
    return true;
  }

  /**
   * Adds all inputs whose extent starts at or before the sweep position, and removes finished
   * extents from the top of the queue.
   */
  private void enter() throws IOException {
    while (!ahead.isEmpty() && ahead.peek().stretch.offsetSectors() <= sector)
      begun.add(ahead.poll());
    while (!begun.isEmpty() && begun.peek().stretch.endSectors() <= sector) {
      Head ended = begun.poll();
      if (!advanceBeyondSweep(ended)) continue;
      if (ended.stretch.offsetSectors() <= sector) begun.add(ended);
      else ahead.add(ended);
    }
  }

  private boolean advanceBeyondSweep(Head head) throws IOException {
    while (head.advance()) if (head.stretch.endSectors() > sector) return true;
    return false;
  }

  /** Start of the current extent. */
  public long offsetSectors() {
    return current.offsetSectors();
  }

  public int sectors() {
    return current.sectors();
  }

  public Kind kind() {
    return current.kind();
  }

  /** The data of the current extent, as a direct buffer. Valid until {@link #next()}. */
  public ByteBuffer raw() throws IOException {
    ByteBuffer whole = winner.source.raw(codecs);
    int from = (int) (current.offsetSectors() - winner.stretch.offsetSectors());
    return whole.slice(from * LogLayout.SECTOR_BYTES, current.sectors() * LogLayout.SECTOR_BYTES);
  }

  /** The merged diff's session, taken from the newest input. Requires at least one input. */
  public SessionUuid uuid() {
    return heads.getLast().source.uuid();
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
      out.add(offsetSectors(), sectors(), kind(), NO_DATA);
    } else if (current.isWhole()
        && current.record().compression() == out.compression()
        && current.sectors() <= DiffRecord.WRITTEN_SECTORS_MAX) {
      out.addStored(current.record(), winner.source.stored());
    } else {
      out.add(offsetSectors(), sectors(), kind(), raw());
    }
  }

  @Override
  public void close() throws IOException {
    codecs.close();
    IOException failed = null;
    for (Head head : heads) {
      try {
        head.source.close();
      } catch (IOException e) {
        if (failed == null) failed = e;
      }
    }
    if (failed != null) throw failed;
  }
}
