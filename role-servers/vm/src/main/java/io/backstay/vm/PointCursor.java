package io.backstay.vm;

import io.backstay.model.BackstayException;
import io.backstay.model.Point;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** Walks backwards in time through a volume's points at one archive, with one page in memory. */
final class PointCursor {
  /** The wanted point is usually among the first few. */
  private static final int FIRST_PAGE = 16;

  /** Queries the archive. */
  interface PageSource {
    Reply.Points fetch(Command.ListPoints which) throws BackstayException, InterruptedException;
  }

  private final String volume;
  private final PageSource source;
  private final Deque<Point> page = new ArrayDeque<>();

  /** The highest gid that has not been fetched; negative if there are no more points. */
  private long nextGid = Long.MAX_VALUE;

  private int pageSize = FIRST_PAGE;

  /**
   * @param start where to begin; empty for the newest point
   */
  PointCursor(String volume, Optional<Instant> start, PageSource source)
      throws BackstayException, InterruptedException {
    this.volume = volume;
    this.source = source;
    if (start.isPresent())
      nextGid =
          source.fetch(Command.ListPoints.aroundTime(volume, start.get())).points().stream()
              .mapToLong(Point::gid)
              .max()
              .orElse(-1);
  }

  /** The newest point at or before this time. The times of successive calls must not increase. */
  Optional<Point> floor(Instant time) throws BackstayException, InterruptedException {
    while (true) {
      while (!page.isEmpty() && page.getLast().time().isAfter(time)) page.removeLast();
      if (!page.isEmpty() || nextGid < 0) return Optional.ofNullable(page.peekLast());
      Reply.Points reply =
          source.fetch(new Command.ListPoints(volume, 0, pageSize).upToGid(nextGid));
      page.addAll(reply.points());
      nextGid = reply.more() && !page.isEmpty() ? Math.min(nextGid, page.getFirst().gid()) - 1 : -1;
      pageSize = Command.ListPoints.POINTS_MAX;
    }
  }
}
