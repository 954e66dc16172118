package io.backstay.archive.diffs;

import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;

/**
 * Merges several streams of extents into one. Each stream is sorted by address without overlaps,
 * and so is the result. If several streams have data for the same address, the newest wins. Only
 * one extent per stream is in memory.
 *
 * <p>A stream <em>waits</em> while its next extent is ahead of the current address, and is
 * <em>open</em> once that extent is reached. The newest open extent is used up to its end, or up to
 * the start of a waiting stream's extent. An older extent that ends before that position is
 * completely hidden, and is skipped when it reaches the top of the queue.
 */
final class MergingExtentStream implements ExtentStream {
  private static final class Cursor {
    final int age;
    final ExtentStream stream;
    ChainExtent extent;

    Cursor(int age, ExtentStream stream) {
      this.age = age;
      this.stream = stream;
    }

    boolean advance() throws IOException {
      Optional<ChainExtent> next = stream.next();
      if (next.isEmpty()) return false;
      if (extent != null && next.get().offsetSectors() < extent.end())
        throw new IOException(
            "a diff is not sorted: sector %d follows sector %d"
                .formatted(next.get().offsetSectors(), extent.end()));
      extent = next.get();
      return true;
    }
  }

  private final PriorityQueue<Cursor> waiting =
      new PriorityQueue<>(Comparator.comparingLong(cursor -> cursor.extent.offsetSectors()));
  private final PriorityQueue<Cursor> open =
      new PriorityQueue<>(Comparator.comparingInt((Cursor cursor) -> cursor.age).reversed());
  private long position;
  private Optional<ChainExtent> pending;

  MergingExtentStream(List<? extends ExtentStream> oldestFirst) throws IOException {
    for (int i = 0; i < oldestFirst.size(); i++) {
      Cursor cursor = new Cursor(i, oldestFirst.get(i));
      if (cursor.advance()) waiting.add(cursor);
    }
    pending = nextPiece();
  }

  @Override
  public Optional<ChainExtent> next() throws IOException {
    while (pending.isPresent()) {
      Optional<ChainExtent> following = nextPiece();
      Optional<ChainExtent> joined = following.flatMap(more -> pending.get().join(more));
      if (joined.isPresent()) {
        pending = joined;
        continue;
      }
      Optional<ChainExtent> done = pending;
      pending = following;
      return done;
    }
    return Optional.empty();
  }

  /** The next piece, which may belong to the same extent as the previous one. */
  private Optional<ChainExtent> nextPiece() throws IOException {
    while (true) {
      if (open.isEmpty()) {
        if (waiting.isEmpty()) return Optional.empty();
        position = Math.max(position, waiting.peek().extent.offsetSectors());
      }
      while (!waiting.isEmpty() && waiting.peek().extent.offsetSectors() <= position)
        open.add(waiting.poll());
      Cursor newest = open.peek();
      if (newest.extent.end() <= position) {
        open.poll();
        if (newest.advance()) waiting.add(newest);
        continue;
      }
      long stop = newest.extent.end();
      if (!waiting.isEmpty()) stop = Math.min(stop, waiting.peek().extent.offsetSectors());
      ChainExtent piece = newest.extent.clip(position, stop);
      position = stop;
      return Optional.of(piece);
    }
  }
}
