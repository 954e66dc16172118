package io.backstay.net;

import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;

/**
 * Connections from peers that have not authenticated yet. If there are too many, the oldest one is
 * closed, so idle peers cannot lock others out (rule U6). Thread-safe.
 */
public final class Newcomers<T> {
  private final int max;
  private final Consumer<T> close;
  private final LimitedLog evictions;
  private final LimitedLog refusals;
  private final Guard lock = new Guard();

  /** Oldest first. */
  private final LinkedHashSet<T> open = new LinkedHashSet<>();

  /**
   * @param close closes an evicted connection after its removal from this list
   */
  public Newcomers(int max, Consumer<T> close, Logger log, Time time) {
    this.max = max;
    this.close = close;
    this.evictions = new LimitedLog(log, 1, time);
    this.refusals = new LimitedLog(log, LimitedLog.LINES, time);
  }

  public void add(T newest) {
    Optional<T> oldest = Optional.empty();
    try (var _ = lock.hold()) {
      open.add(newest);
      if (open.size() > max) oldest = Optional.of(open.removeFirst());
    }
    if (oldest.isEmpty()) return;
    close.accept(oldest.get());
    evictions.warn("closed the oldest unidentified connection to accept a new one");
  }

  /** Called when the peer authenticates or disconnects. Returns false if already evicted. */
  public boolean remove(T known) {
    try (var _ = lock.hold()) {
      return open.remove(known);
    }
  }

  /** Logs why a connection was refused. */
  public void refused(String who, String reason) {
    refusals.warn("%s closed: %s".formatted(who, reason));
  }

  public List<T> all() {
    try (var _ = lock.hold()) {
      return List.copyOf(open);
    }
  }
}
