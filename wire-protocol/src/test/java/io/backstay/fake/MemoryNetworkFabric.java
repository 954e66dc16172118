package io.backstay.fake;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.Network;
import io.backstay.wire.NotListeningException;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * The network between simulated servers, with its errors. Each server process uses its own {@link
 * MemoryNetwork}.
 *
 * <p>Frames are encoded and decoded as on a real wire, arrive in order, after {@link
 * #delay(Duration)}, or are lost with the connection; as with TCP, individual frames are never
 * duplicated or lost while the connection is up. A partition immediately breaks the connections
 * between two servers and refuses new ones. The time that a real keep-alive needs to detect this is
 * not simulated.
 */
public final class MemoryNetworkFabric {
  private static final int FIRST_PORT = 20_000;

  /** Two names in alphabetical order. */
  private record Pair(String first, String second) implements Comparable<Pair> {
    static Pair of(String a, String b) {
      return a.compareTo(b) <= 0 ? new Pair(a, b) : new Pair(b, a);
    }

    @Override
    public int compareTo(Pair other) {
      int byFirst = first.compareTo(other.first);
      return byFirst != 0 ? byFirst : second.compareTo(other.second);
    }
  }

  private record Damage(String from, String to, int offset) {}

  private final Env env;
  private final CloseableLock lock = new CloseableLock();
  private final TreeMap<String, MemoryListener> listeners = new TreeMap<>();
  private final List<MemoryChannel> channels = new ArrayList<>();
  private final TreeSet<Pair> partitions = new TreeSet<>();
  private final List<Damage> damages = new ArrayList<>();
  private volatile BiConsumer<String, String> hook = (server, operation) -> {};
  private volatile Duration delay = Duration.ZERO;
  private int nextPort = FIRST_PORT;

  public MemoryNetworkFabric(Env env) {
    this.env = env;
  }

  /** Sets how long each later frame takes. */
  public void delay(Duration delay) {
    this.delay = delay;
  }

  /** Runs before each operation, with the server's name and the operation. May block or kill. */
  public void beforeEachOperation(BiConsumer<String, String> hook) {
    this.hook = hook;
  }

  /** Breaks all connections between two servers. Some frames in flight still arrive. */
  public void cut(String server, String other, RandomGenerator random) {
    cut(between(Pair.of(server, other)), "connection reset", random);
  }

  /** Like {@link #cut}, and refuses new connections until {@link #heal}. */
  public void partition(String server, String other, RandomGenerator random) {
    locked(() -> partitions.add(Pair.of(server, other)));
    cut(server, other, random);
  }

  /** Ends a partition. */
  public void heal(String server, String other) {
    locked(() -> partitions.remove(Pair.of(server, other)));
  }

  /**
   * Flips a bit at this offset in the next frame between these two servers, or in its last byte if
   * the frame is shorter.
   */
  public void damageNextFrame(String from, String to, int offset) {
    locked(() -> damages.add(new Damage(from, to, offset)));
  }

  // ---- for the other classes of this package

  Duration delay() {
    return delay;
  }

  /** Called before each operation. */
  void onOperation(MemoryNetwork network, String operation, String other) {
    hook.accept(network.self().name(), operation + " " + other);
    network.requireAlive();
  }

  Channel connect(MemoryNetwork from, String address) throws IOException {
    onOperation(from, "connect", address);
    try (var _ = lock.acquire()) {
      MemoryListener listener = listeners.get(address);
      if (listener == null)
        throw new NotListeningException(
            "connection to " + address + " refused: nobody listens there");
      Peer here = from.self();
      Peer there = listener.owner().self();
      if (partitions.contains(Pair.of(here.name(), there.name())))
        throw new ConnectException("connection to " + address + " timed out: no route");
      if (!here.group().equals(there.group())) {
        throw new IOException(
            "handshake with %s failed: its certificate is of group %s, ours of %s"
                .formatted(address, there.group(), here.group()));
      }
      MemoryPipe forth = new MemoryPipe(env);
      MemoryPipe back = new MemoryPipe(env);
      MemoryChannel near = new MemoryChannel(this, from, there, forth, back);
      MemoryChannel far = new MemoryChannel(this, listener.owner(), here, back, forth);
      listener.offer(far);
      channels.add(near);
      channels.add(far);
      return near;
    }
  }

  Network.Listener listen(MemoryNetwork owner, String address) throws IOException {
    onOperation(owner, "listen", address);
    try (var _ = lock.acquire()) {
      String real = address.endsWith(":0") ? freeAddress(address) : address;
      if (listeners.containsKey(real))
        throw new BindException("cannot listen on " + real + ": Address already in use");
      MemoryListener listener = new MemoryListener(this, owner, real);
      listeners.put(real, listener);
      return listener;
    }
  }

  void damage(String from, String to, ByteBuffer frame) {
    locked(() -> {
      for (int i = 0; i < damages.size(); i++) {
        Damage damage = damages.get(i);
        if (damage.from().equals(from) && damage.to().equals(to)) {
          damages.remove(i);
          int at = Math.min(damage.offset(), frame.limit() - 1);
          frame.put(at, (byte) (frame.get(at) ^ 0x10));
          return;
        }
      }
    });
  }

  void forget(MemoryChannel channel) {
    locked(() -> channels.remove(channel));
  }

  void forget(MemoryListener listener) {
    locked(() -> listeners.remove(listener.address(), listener));
  }

  void closeAllOf(MemoryNetwork network, RandomGenerator random) {
    List<MemoryListener> theirs = new ArrayList<>();
    locked(
        () -> listeners.values().stream().filter(l -> l.owner() == network).forEach(theirs::add));
    theirs.forEach(MemoryListener::close);
    cut(channel -> channel.owner() == network, "connection reset: the peer died", random);
  }

  private void cut(Predicate<MemoryChannel> which, String reason, RandomGenerator random) {
    List<MemoryChannel> hit = new ArrayList<>();
    locked(() -> channels.stream().filter(which).forEach(hit::add));
    for (MemoryChannel channel : hit) {
      int out = random.nextInt(channel.out().framesInFlight() + 1);
      int in = random.nextInt(channel.in().framesInFlight() + 1);
      channel.cut(reason, out, in);
    }
  }

  private static Predicate<MemoryChannel> between(Pair pair) {
    return channel -> pair.equals(Pair.of(channel.owner().self().name(), channel.peer().name()));
  }

  private String freeAddress(String address) {
    String host = address.substring(0, address.length() - 1);
    while (listeners.containsKey(host + nextPort)) nextPort++;
    return host + nextPort++;
  }

  private void locked(Runnable action) {
    try (var _ = lock.acquire()) {
      action.run();
    }
  }
}
