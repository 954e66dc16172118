package io.backstay.server;

import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Keeps a few idle connections per server for the next requests. */
final class LinePool implements AutoCloseable {
  private static final int IDLE_MAX = 4;

  private final Time time;
  private final Guard lock = new Guard();
  private final Map<String, ArrayDeque<RequestLine>> idle = new HashMap<>();
  private boolean closed;

  LinePool(Time time) {
    this.time = time;
  }

  /** Opens a connection and exchanges Hello. */
  interface Opener {
    Channel open() throws RefusedException, UnreachableException, InterruptedException;
  }

  /**
   * Sends a request over an idle connection to this server, or over a new one.
   *
   * @param place the server's identifier, also used in messages: "a0 at 127.0.0.1:20111"
   * @throws UnreachableException if there is no connection, or if it was lost before the reply
   */
  Reply ask(String place, Opener opener, Command command, Duration limit)
      throws RefusedException, UnreachableException, InterruptedException {
    RequestLine line = takeIdle(place).orElse(null);
    if (line == null) line = new RequestLine(opener.open(), time);
    try {
      Reply reply = line.ask(command, limit);
      if (isLast(reply)) line.close();
      else recycle(place, line);
      return reply;
    } catch (IOException e) {
      throw new UnreachableException(
          "%s disconnected before replying to %s: %s"
              .formatted(place, command.getClass().getSimpleName(), e.getMessage()),
          e);
    }
  }

  /**
   * Whether the other side closes the connection after this reply, because the two sides are in
   * different histories (rule J3).
   */
  static boolean isLast(Reply reply) {
    return reply instanceof Reply.Refused refused
        && refused.refusal().code() == RefusalCode.HISTORY_DIVERGED;
  }

  private Optional<RequestLine> takeIdle(String place) {
    try (var _ = lock.hold()) {
      ArrayDeque<RequestLine> lines = idle.getOrDefault(place, new ArrayDeque<>());
      while (!lines.isEmpty()) {
        RequestLine newest = lines.pop();
        if (newest.alive()) return Optional.of(newest);
      }
      idle.remove(place);
      return Optional.empty();
    }
  }

  private void recycle(String place, RequestLine line) {
    try (var _ = lock.hold()) {
      ArrayDeque<RequestLine> lines = idle.computeIfAbsent(place, none -> new ArrayDeque<>());
      if (!closed && lines.size() < IDLE_MAX) {
        lines.push(line);
        return;
      }
    }
    line.close();
  }

  @Override
  public void close() {
    try (var _ = lock.hold()) {
      closed = true;
    }
    closeIdle();
  }

  /** Closes idle connections, so that later requests repeat the handshake. */
  void closeIdle() {
    ArrayDeque<RequestLine> left = new ArrayDeque<>();
    try (var _ = lock.hold()) {
      idle.values().forEach(left::addAll);
      idle.clear();
    }
    left.forEach(RequestLine::close);
  }
}
