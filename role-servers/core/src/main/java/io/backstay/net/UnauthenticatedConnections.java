package io.backstay.net;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;

/**
 * Connections from peers that have not authenticated yet. If there are too many, the oldest one is
 * closed, so idle peers cannot lock others out. Thread-safe.
 */
public final class UnauthenticatedConnections<T> {
  private final int max;
  private final Consumer<T> close;
  private final RateLimitedLogger evictionLog;
  private final RateLimitedLogger rejectionLog;
  private final CloseableLock lock = new CloseableLock();

  /** Oldest first. */
  private final LinkedHashSet<T> open = new LinkedHashSet<>();

  /**
   * @param close closes an evicted connection after its removal from this list
   */
  public UnauthenticatedConnections(int max, Consumer<T> close, Logger log, Env env) {
    this.max = max;
    this.close = close;
    this.evictionLog = new RateLimitedLogger(log, 1, env);
    this.rejectionLog = new RateLimitedLogger(log, RateLimitedLogger.LINES, env);
  }

  public void add(T newest) {
    Optional<T> oldest = Optional.empty();
    try (var _ = lock.acquire()) {
      open.add(newest);
      if (open.size() > max) oldest = Optional.of(open.removeFirst());
    }
    if (oldest.isEmpty()) return;
    close.accept(oldest.get());
    evictionLog.warn("closed the oldest unidentified connection to accept a new one");
  }

  /** Called when the peer authenticates or disconnects. Returns false if already evicted. */
  public boolean remove(T known) {
    try (var _ = lock.acquire()) {
      return open.remove(known);
    }
  }

  /** Logs why a connection was refused. */
  public void logRejection(String peer, String reason) {
    rejectionLog.warn("%s closed: %s".formatted(peer, reason));
  }

  public List<T> all() {
    try (var _ = lock.acquire()) {
      return List.copyOf(open);
    }
  }
}
