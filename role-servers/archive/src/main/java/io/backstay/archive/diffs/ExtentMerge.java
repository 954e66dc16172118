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
final class ExtentMerge implements ExtentStream {
  private static final class Head {
    final int age;
    final ExtentStream stream;
    Extent extent;

    Head(int age, ExtentStream stream) {
      this.age = age;
      this.stream = stream;
    }

    boolean advance() throws IOException {
      Optional<Extent> next = stream.next();
      if (next.isEmpty()) return false;
      if (extent != null && next.get().at() < extent.end())
        throw new IOException(
            "a diff is not sorted: sector %d follows sector %d"
                .formatted(next.get().at(), extent.end()));
      extent = next.get();
      return true;
    }
  }

  private final PriorityQueue<Head> waiting =
      new PriorityQueue<>(Comparator.comparingLong(head -> head.extent.at()));
  private final PriorityQueue<Head> open =
      new PriorityQueue<>(Comparator.comparingInt((Head head) -> head.age).reversed());
  private long at;
  private Optional<Extent> pending;

  ExtentMerge(List<? extends ExtentStream> oldestFirst) throws IOException {
    for (int i = 0; i < oldestFirst.size(); i++) {
      Head head = new Head(i, oldestFirst.get(i));
      if (head.advance()) waiting.add(head);
    }
    pending = piece();
  }

  @Override
  public Optional<Extent> next() throws IOException {
    while (pending.isPresent()) {
      Optional<Extent> following = piece();
      Optional<Extent> joined = following.flatMap(more -> pending.get().with(more));
      if (joined.isPresent()) {
        pending = joined;
        continue;
      }
      Optional<Extent> done = pending;
      pending = following;
      return done;
    }
    return Optional.empty();
  }

  /** The next piece, which may belong to the same extent as the previous one. */
  private Optional<Extent> piece() throws IOException {
    while (true) {
      if (open.isEmpty()) {
        if (waiting.isEmpty()) return Optional.empty();
        at = Math.max(at, waiting.peek().extent.at());
      }
      while (!waiting.isEmpty() && waiting.peek().extent.at() <= at) open.add(waiting.poll());
      Head newest = open.peek();
      if (newest.extent.end() <= at) {
        open.poll();
        if (newest.advance()) waiting.add(newest);
        continue;
      }
      long stop = newest.extent.end();
      if (!waiting.isEmpty()) stop = Math.min(stop, waiting.peek().extent.at());
      Extent piece = newest.extent.within(at, stop);
      at = stop;
      return Optional.of(piece);
    }
  }
}
