package io.backstay.host.group;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Chooses the ports of a new group. The ports form one random block below 32768, because Linux uses
 * higher ports for outgoing connections. The risk of colliding with a stopped group's block is 1 in
 * 635. Two groups that choose at the same time never get the same block: this class reserves the
 * block by listening on its last port until the group's servers are up.
 */
public final class PortBlock implements Closeable {
  static final int FIRST = 20_000;
  static final int END = 32_700;
  static final int BLOCK = 20;
  static final int TRIES_MAX = 200;

  /** Privileged ports that no known service uses and no browser blocks. */
  static final int ROOT_FIRST = 200;

  static final int ROOT_END = 388;

  /** First port of a multi-host group. It is fixed, so that one firewall rule is enough. */
  static final int OPEN_FIRST = 17_700;

  static final int OPEN_END = 17_800;

  /**
   * First port of a joined host. This range does not overlap the first host's, so a joined host can
   * use both after a takeover.
   */
  static final int JOINED_FIRST = 17_750;

  private final List<Integer> ports;
  private final ServerSocket claim;

  private PortBlock(List<Integer> ports, ServerSocket claim) {
    this.ports = ports;
    this.claim = claim;
  }

  /**
   * @param count number of ports, less than {@link #BLOCK}
   * @param free tests whether a port is unused
   * @return consecutive ports, reserved until the result is closed
   * @throws IOException if no block was free
   */
  public static PortBlock choose(int count, RandomGenerator random, IntPredicate free)
      throws IOException {
    return choose(FIRST, END, BLOCK, count, random, free);
  }

  /**
   * A privileged port, so other users cannot take it while the group is stopped. Empty if we cannot
   * bind it.
   */
  static Optional<PortBlock> choosePrivileged(RandomGenerator random, IntPredicate free) {
    try {
      return Optional.of(choose(ROOT_FIRST, ROOT_END, 2, 1, random, free));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static PortBlock choose(
      int from, int to, int block, int count, RandomGenerator random, IntPredicate free)
      throws IOException {
    if (count < 1 || count >= block)
      throw new IllegalArgumentException(
          "a block must contain 1 to %d ports; got %d".formatted(block - 1, count));
    for (int attempt = 0; attempt < TRIES_MAX; attempt++) {
      int first = from + block * random.nextInt((to - from) / block);
      if (!IntStream.range(first, first + count).allMatch(free)) continue;
      Optional<ServerSocket> claim = listen(first + block - 1);
      if (claim.isPresent())
        return new PortBlock(IntStream.range(first, first + count).boxed().toList(), claim.get());
    }
    throw new IOException(
        "could not find %d consecutive free ports between %d and %d in %d attempts"
            .formatted(count, from, to, TRIES_MAX));
  }

  /**
   * The first free ports for a multi-host group.
   *
   * @throws IOException if too few are free
   */
  static List<Integer> findPublicPorts(int count, IntPredicate free) throws IOException {
    List<Integer> ports =
        IntStream.range(OPEN_FIRST, OPEN_END).filter(free).limit(count).boxed().toList();
    if (ports.size() == count) return ports;
    throw new IOException(
        "%d free ports between %d and %d are needed, but only %d were found"
            .formatted(count, OPEN_FIRST, OPEN_END - 1, ports.size()));
  }

  /** In ascending order. */
  public List<Integer> list() {
    return ports;
  }

  @Override
  public void close() throws IOException {
    claim.close();
  }

  /** Whether a server could listen on this port of the loopback address now. */
  public static boolean isPortFree(int port) {
    Optional<ServerSocket> socket = listen(port);
    try {
      if (socket.isPresent()) socket.get().close();
      return socket.isPresent();
    } catch (IOException e) {
      return false;
    }
  }

  private static Optional<ServerSocket> listen(int port) {
    try {
      ServerSocket socket = new ServerSocket();
      try {
        socket.setReuseAddress(true);
        socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        return Optional.of(socket);
      } catch (IOException e) {
        socket.close();
        throw e;
      }
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
