package io.backstay.net;

import io.backstay.seam.Guard;
import io.backstay.seam.Time;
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

  private final Limits limits;
  private final Newcomers<io.netty.channel.Channel> newcomers;
  private final MemberConnections<NettyChannel> members;
  private final LimitedLog refusals;
  private final Guard lock = new Guard();
  private final Condition changed = lock.newCondition();
  private final ArrayDeque<NettyChannel> waiting = new ArrayDeque<>();
  private volatile Runnable unbind = () -> {};
  private volatile String address = "";
  private boolean closed;

  NettyListener(Limits limits, Time time) {
    this.limits = limits;
    this.newcomers =
        new Newcomers<>(limits.connections(), io.netty.channel.Channel::close, LOG, time);
    this.members = new MemberConnections<>(limits.connections());
    this.refusals = new LimitedLog(LOG, LimitedLog.LINES, time);
  }

  /**
   * @param unbind stops accepting connections
   */
  void bound(String to, Runnable unbind) {
    this.address = to;
    this.unbind = unbind;
  }

  @Override
  public String address() {
    return address;
  }

  @Override
  public Channel accept() throws ChannelClosedException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (!closed && waiting.isEmpty()) changed.await();
      if (closed)
        throw new ChannelClosedException("nothing is listening on " + address + " any more");
      return waiting.remove();
    }
  }

  /** Called for an accepted socket. */
  Handshake.Outcome taken(io.netty.channel.Channel socket) {
    newcomers.add(socket);
    return new Accepting(socket);
  }

  private final class Accepting implements Handshake.Outcome {
    private final io.netty.channel.Channel socket;
    private final String from;

    Accepting(io.netty.channel.Channel socket) {
      this.socket = socket;
      this.from = HostPort.text(socket.remoteAddress());
    }

    @Override
    public void opened(NettyChannel channel) {
      newcomers.remove(socket);
      String member = channel.peer().name();
      Optional<NettyChannel> excess = members.add(member, channel);
      socket.closeFuture().addListener(gone -> members.remove(member, channel));
      excess.ifPresent(one ->
          close(
              one,
              "this peer has the most connections, and the total exceeds %d"
                  .formatted(limits.connections())));
      if (excess.filter(channel::equals).isPresent() || admitted(channel)) return;
      close(
          channel, "%d other connections are waiting to be accepted".formatted(limits.accepted()));
    }

    @Override
    public void failed(String reason) {
      // A connection evicted to make space for others is counted but not logged.
      if (newcomers.remove(socket)) newcomers.refused("connection from " + from, reason);
    }

    private void close(NettyChannel channel, String reason) {
      refusals.warn(
          "connection with %s closed: %s at %s".formatted(channel.peer().name(), reason, address));
      channel.close();
    }
  }

  private boolean admitted(NettyChannel channel) {
    try (var _ = lock.hold()) {
      if (closed || waiting.size() >= limits.accepted()) return false;
      waiting.add(channel);
      changed.signal();
      return true;
    }
  }

  @Override
  public void close() {
    ArrayDeque<NettyChannel> left;
    try (var _ = lock.hold()) {
      closed = true;
      left = new ArrayDeque<>(waiting);
      waiting.clear();
      changed.signalAll();
    }
    unbind.run();
    left.forEach(NettyChannel::close);
  }
}
