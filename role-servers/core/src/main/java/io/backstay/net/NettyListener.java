package io.backstay.net;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Network;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.concurrent.locks.Condition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Authenticated connections that are waiting for {@link #accept}. */
final class NettyListener implements Network.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(NettyListener.class);

  private final NetworkLimits limits;
  private final UnauthenticatedConnections<io.netty.channel.Channel> pending;
  private final PeerConnectionLimiter<NettyChannel> members;
  private final RateLimitedLogger rejectionLog;
  private final CloseableLock lock = new CloseableLock();
  private final Condition changed = lock.newCondition();
  private final ArrayDeque<NettyChannel> waiting = new ArrayDeque<>();
  private volatile Runnable unbind = () -> {};
  private volatile String address = "";
  private boolean closed;

  NettyListener(NetworkLimits limits, Env env) {
    this.limits = limits;
    this.pending =
        new UnauthenticatedConnections<>(
            limits.connectionsMax(), io.netty.channel.Channel::close, LOG, env);
    this.members = new PeerConnectionLimiter<>(limits.connectionsMax());
    this.rejectionLog = new RateLimitedLogger(LOG, RateLimitedLogger.LINES, env);
  }

  /**
   * @param unbind stops accepting connections
   */
  void onBound(String to, Runnable unbind) {
    this.address = to;
    this.unbind = unbind;
  }

  @Override
  public String address() {
    return address;
  }

  @Override
  public Channel accept() throws ChannelClosedException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (!closed && waiting.isEmpty()) changed.await();
      if (closed)
        throw new ChannelClosedException("nothing is listening on " + address + " any more");
      return waiting.remove();
    }
  }

  /** Called for an accepted socket. */
  HandshakeHandler.Callback onAccepted(io.netty.channel.Channel socket) {
    pending.add(socket);
    return new AcceptCallback(socket);
  }

  private final class AcceptCallback implements HandshakeHandler.Callback {
    private final io.netty.channel.Channel socket;
    private final String from;

    AcceptCallback(io.netty.channel.Channel socket) {
      this.socket = socket;
      this.from = HostPort.format(socket.remoteAddress());
    }

    @Override
    public void onSuccess(NettyChannel channel) {
      pending.remove(socket);
      String member = channel.peer().name();
      Optional<NettyChannel> excess = members.add(member, channel);
      socket.closeFuture().addListener(gone -> members.remove(member, channel));
      excess.ifPresent(nettyChannel ->
          close(
              nettyChannel,
              "this peer has the most connections, and the total exceeds %d"
                  .formatted(limits.connectionsMax())));
      if (excess.filter(channel::equals).isPresent() || tryAdmit(channel)) return;
      close(
          channel,
          "%d other connections are waiting to be accepted".formatted(limits.acceptedMax()));
    }

    @Override
    public void onFailure(String reason) {
      // A connection evicted to make space for others is counted but not logged.
      if (pending.remove(socket)) pending.logRejection("connection from " + from, reason);
    }

    private void close(NettyChannel channel, String reason) {
      rejectionLog.warn(
          "connection with %s closed: %s at %s".formatted(channel.peer().name(), reason, address));
      channel.close();
    }
  }

  private boolean tryAdmit(NettyChannel channel) {
    try (var _ = lock.acquire()) {
      if (closed || waiting.size() >= limits.acceptedMax()) return false;
      waiting.add(channel);
      changed.signal();
      return true;
    }
  }

  @Override
  public void close() {
    ArrayDeque<NettyChannel> left;
    try (var _ = lock.acquire()) {
      closed = true;
      left = new ArrayDeque<>(waiting);
      waiting.clear();
      changed.signalAll();
    }
    unbind.run();
    left.forEach(NettyChannel::close);
  }
}
