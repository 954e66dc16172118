package io.backstay.fake;

import io.backstay.platform.CloseableLock;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Network;
import java.net.ConnectException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.Condition;

/** An address of a {@link MemoryNetworkFabric} at which a server accepts connections. */
final class MemoryListener implements Network.Listener {
  /** Maximum number of connections that wait for {@link #accept}. Further ones are refused. */
  static final int BACKLOG = 128;

  private final MemoryNetworkFabric wire;
  private final MemoryNetwork owner;
  private final String address;
  private final CloseableLock lock = new CloseableLock();
  private final Condition arrival = lock.newCondition();
  private final Deque<MemoryChannel> waiting = new ArrayDeque<>();
  private boolean closed;

  MemoryListener(MemoryNetworkFabric wire, MemoryNetwork owner, String address) {
    this.wire = wire;
    this.owner = owner;
    this.address = address;
  }

  @Override
  public String address() {
    return address;
  }

  MemoryNetwork owner() {
    return owner;
  }

  void offer(MemoryChannel channel) throws ConnectException {
    try (var _ = lock.acquire()) {
      if (closed || waiting.size() == BACKLOG)
        throw new ConnectException("connection to " + address + " refused: nobody takes it");
      waiting.add(channel);
      arrival.signal();
    }
  }

  @Override
  public Channel accept() throws ChannelClosedException, InterruptedException {
    wire.onOperation(owner, "accept", address);
    try (var _ = lock.acquireInterruptibly()) {
      while (!closed && waiting.isEmpty()) arrival.await();
      if (closed) throw new ChannelClosedException("the listener at " + address + " is closed");
      return waiting.remove();
    }
  }

  @Override
  public void close() {
    wire.forget(this);
    Deque<MemoryChannel> abandoned;
    try (var _ = lock.acquire()) {
      closed = true;
      abandoned = new ArrayDeque<>(waiting);
      waiting.clear();
      arrival.signalAll();
    }
    abandoned.forEach(MemoryChannel::close);
  }
}
