package io.backstay.host.failure;

import io.backstay.wire.Channel;
import io.backstay.wire.Network;
import java.io.IOException;
import java.net.ConnectException;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.function.Predicate;

/**
 * A network in which some servers are temporarily unreachable. Only one side needs to close the
 * connections.
 */
final class PartitionedNetwork implements Network {
  private final Network network;
  private final Predicate<String> isBlocked;
  private final Set<Channel> open;

  /**
   * @param isBlocked whether connections to a server are currently blocked
   * @param open the open connections, which may have to be closed
   */
  PartitionedNetwork(Network network, Predicate<String> isBlocked, Set<Channel> open) {
    this.network = network;
    this.isBlocked = isBlocked;
    this.open = open;
  }

  PartitionedNetwork(Network network, Predicate<String> isBlocked) {
    this(
        network,
        isBlocked,
        Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>())));
  }

  void closeBlockedChannels() {
    List<Channel> all;
    synchronized (open) {
      all = List.copyOf(open);
    }
    for (Channel channel : all) isRefused(channel);
  }

  /**
   * The failure may start during a connect, so both this method and {@link #closeBlockedChannels}
   * check for it.
   */
  private boolean isRefused(Channel channel) {
    boolean refused = isBlocked.test(channel.peer().name());
    if (refused) {
      open.remove(channel);
      channel.close();
    } else open.add(channel);
    return refused;
  }

  @Override
  public Channel connect(String address) throws IOException {
    Channel channel = network.connect(address);
    if (isRefused(channel))
      throw new ConnectException("cannot connect to %s: no route (simulated)".formatted(address));
    return channel;
  }

  @Override
  public Listener listen(String address) throws IOException {
    Listener listener = network.listen(address);
    return new Listener() {
      @Override
      public String address() {
        return listener.address();
      }

      @Override
      public Channel accept() throws IOException, InterruptedException {
        Channel channel = listener.accept();
        while (isRefused(channel)) channel = listener.accept();
        return channel;
      }

      @Override
      public void close() {
        listener.close();
      }
    };
  }
}
