package io.backstay.gateway.http;

import io.backstay.model.AccessToken;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.io.Connection;

/**
 * Limits what clients can occupy. A connection is idle unless it carries a request with a valid
 * token. Idle connections are limited in number and in time, however slowly they send, and the
 * oldest is closed first. Strangers therefore cannot lock users out.
 */
final class HttpConnectionLimiter implements Connection.Listener {
  static final int IDLE_MAX = 512;
  static final Duration IDLE_TIME_MAX = Duration.ofSeconds(20);

  /** Each open console has one active request for its updates. */
  static final int ACTIVE_MAX = 256;

  static final int ACTIVE_PER_TOKEN_MAX = 128;

  private final Env env;

  /** Monotonic time at which each connection became idle, oldest first. */
  private final SequencedMap<Connection, Long> idle = new LinkedHashMap<>();

  /** The id of the token that each active connection uses. */
  private final Map<Connection, String> active = new HashMap<>();

  HttpConnectionLimiter(Env env) {
    this.env = env;
  }

  @Override
  public void onOpened(Connection connection) {
    synchronized (this) {
      idle.put(connection, env.nanoTime());
    }
    closeSurplus();
  }

  @Override
  public synchronized void onClosed(Connection connection) {
    idle.remove(connection);
  }

  /** Exempts a connection from the idle limits until {@link #markIdle}. */
  synchronized void markActive(Connection connection, AccessToken token) {
    if (active.size() >= ACTIVE_MAX
        || Collections.frequency(active.values(), token.id()) >= ACTIVE_PER_TOKEN_MAX)
      throw new HttpStatusException(
          HttpStatus.TOO_MANY_REQUESTS_429,
          ErrorCode.BUSY,
          "too many requests are in progress",
          "close unused console windows, then try again");
    idle.remove(connection);
    active.put(connection, token.id());
  }

  /** Called after each request. */
  synchronized void markIdle(Connection connection) {
    active.remove(connection);
    if (connection.getEndPoint().isOpen()) idle.putLast(connection, env.nanoTime());
  }

  void closeSurplus() {
    List<Connection> surplus = new ArrayList<>();
    synchronized (this) {
      while (idle.size() > IDLE_MAX
          || !idle.isEmpty()
              && env.nanoTime() - idle.firstEntry().getValue() > IDLE_TIME_MAX.toNanos())
        surplus.add(idle.pollFirstEntry().getKey());
    }
    surplus.forEach(connection -> connection.getEndPoint().close());
  }
}
