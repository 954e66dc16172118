package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Network;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts connections to a server. Each connection gets a virtual thread, which exchanges Hello and
 * then runs a {@link RequestDispatcher}. Shared by all roles; works on any {@link Network}.
 */
public final class ConnectionAcceptor implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ConnectionAcceptor.class);

  /** Pause after an error that is not fatal to the listener, such as too many open files. */
  private static final Duration ACCEPT_PAUSE = Duration.ofSeconds(1);

  private final Network.Listener listener;
  private final HelloHandshake hello;
  private final RoleService service;
  private final CommonRequestHandler self;
  private final MeterRegistry metrics;
  private final Env env;
  private final Set<Channel> open = ConcurrentHashMap.newKeySet();

  /** The open connections whose handshake has succeeded. */
  private final Set<Channel> established = ConcurrentHashMap.newKeySet();

  private volatile boolean closed;

  /**
   * @param self answers the requests that do not depend on the role
   */
  public ConnectionAcceptor(
      Network.Listener listener,
      HelloHandshake hello,
      RoleService service,
      CommonRequestHandler self,
      MeterRegistry metrics,
      Env env) {
    this.listener = Objects.requireNonNull(listener, "listener");
    this.hello = Objects.requireNonNull(hello, "hello");
    this.service = Objects.requireNonNull(service, "service");
    this.self = Objects.requireNonNull(self, "self");
    this.metrics = Objects.requireNonNull(metrics, "metrics");
    this.env = Objects.requireNonNull(env, "env");
    Gauge.builder("backstay.conversations", open, Set::size)
        .description("open connections from other servers, workers and operators")
        .register(metrics);
  }

  /** Starts accepting connections. */
  public void start() {
    env.startVirtualThread("accept at " + listener.address(), this::acceptAll);
  }

  /** The address that other servers connect to, with the actual port. */
  public String address() {
    return listener.address();
  }

  /**
   * Closes connections from servers that have been removed from the group. A connection in its
   * handshake is left alone, because its server may be newer than our copy of the catalog.
   */
  void closeRemovedPeers() {
    for (Channel channel : established) {
      if (hello.isMember(channel)) continue;
      LOG.warn("{} no longer belongs to the group", channel.peer().name());
      channel.close();
    }
  }

  private void acceptAll() {
    try {
      while (!closed) acceptOne();
    } catch (InterruptedException processEnds) {
      Thread.currentThread().interrupt();
    }
  }

  private void acceptOne() throws InterruptedException {
    try {
      Channel channel = listener.accept();
      open.add(channel);
      // {@code close} sets this flag before closing the open connections, so any connection added
      // after that must be closed here.
      if (closed) channel.close();
      env.startVirtualThread("conversation with " + channel.peer().name(), () -> serve(channel));
    } catch (ChannelClosedException e) {
      LOG.debug("no longer accepting connections: {}", e.getMessage());
      closed = true;
    } catch (IOException e) {
      LOG.error("could not accept a connection on {}", listener.address(), e);
      env.sleep(ACCEPT_PAUSE);
    }
  }

  private void serve(Channel channel) {
    String who = channel.peer().name();
    try (channel) {
      HelloHandshake.Result result = hello.accept(channel);
      established.add(channel);
      LOG.debug("{} ({}) is connected", who, result.software());
      new RequestDispatcher(channel, result, hello::temporalGeneration, service, self, metrics, env)
          .run();
    } catch (BackstayException e) {
      LOG.warn("{} was refused: {}: {}", who, e.error().message(), e.error().found());
    } catch (ChannelClosedException e) {
      LOG.debug("{} left: {}", who, e.getMessage());
    } catch (IOException e) {
      LOG.warn("connection with {} closed: {}", who, e.getMessage());
    } catch (InterruptedException processEnds) {
      Thread.currentThread().interrupt();
    } finally {
      established.remove(channel);
      open.remove(channel);
    }
  }

  /** Stops accepting connections. Open connections are not affected. */
  public void stopListening() {
    listener.close();
  }

  /** Stops accepting connections and closes the open ones. */
  @Override
  public void close() {
    closed = true;
    listener.close();
    open.forEach(Channel::close);
  }
}
