package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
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
final class ConnectionPool implements AutoCloseable {
  private static final int IDLE_MAX = 4;

  private final Env env;
  private final CloseableLock lock = new CloseableLock();
  private final Map<String, ArrayDeque<RpcConnection>> idle = new HashMap<>();
  private boolean closed;

  ConnectionPool(Env env) {
    this.env = env;
  }

  /** Opens a connection and exchanges Hello. */
  interface ChannelOpener {
    Channel open() throws BackstayException, UnreachableException, InterruptedException;
  }

  /**
   * Sends a request over an idle connection to this server, or over a new one.
   *
   * @param destination the server's identifier, also used in messages: "a0 at 127.0.0.1:20111"
   * @throws UnreachableException if there is no connection, or if it was lost before the reply
   */
  Reply call(String destination, ChannelOpener opener, Command command, Duration timeout)
      throws BackstayException, UnreachableException, InterruptedException {
    RpcConnection connection = takeIdle(destination).orElse(null);
    if (connection == null) connection = new RpcConnection(opener.open(), env);
    try {
      Reply reply = connection.call(command, timeout);
      if (isClosingReply(reply)) connection.close();
      else recycle(destination, connection);
      return reply;
    } catch (IOException e) {
      throw new UnreachableException(
          "%s disconnected before replying to %s: %s"
              .formatted(destination, command.getClass().getSimpleName(), e.getMessage()),
          e);
    }
  }

  /**
   * Whether the other side closes the connection after this reply, because the two sides are in
   * different histories.
   */
  static boolean isClosingReply(Reply reply) {
    return reply instanceof Reply.Refused refused
        && refused.error().code() == ErrorCode.HISTORY_DIVERGED;
  }

  private Optional<RpcConnection> takeIdle(String destination) {
    try (var _ = lock.acquire()) {
      ArrayDeque<RpcConnection> connections = idle.getOrDefault(destination, new ArrayDeque<>());
      while (!connections.isEmpty()) {
        RpcConnection newest = connections.pop();
        if (newest.isAlive()) return Optional.of(newest);
      }
      idle.remove(destination);
      return Optional.empty();
    }
  }

  private void recycle(String destination, RpcConnection connection) {
    try (var _ = lock.acquire()) {
      ArrayDeque<RpcConnection> connections =
          idle.computeIfAbsent(destination, none -> new ArrayDeque<>());
      if (!closed && connections.size() < IDLE_MAX) {
        connections.push(connection);
        return;
      }
    }
    connection.close();
  }

  @Override
  public void close() {
    try (var _ = lock.acquire()) {
      closed = true;
    }
    closeIdle();
  }

  /** Closes idle connections, so that later requests repeat the handshake. */
  void closeIdle() {
    ArrayDeque<RpcConnection> left = new ArrayDeque<>();
    try (var _ = lock.acquire()) {
      idle.values().forEach(left::addAll);
      idle.clear();
    }
    left.forEach(RpcConnection::close);
  }
}
