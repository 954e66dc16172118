package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.net.DisconnectFormatter;
import io.backstay.wire.Channel;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.Objects;
import java.util.function.Predicate;

/** Connects to servers of the group over any network, and checks that the right server answers. */
public final class GroupDialer implements Dialer {
  private final Network network;
  private final HelloHandshake hello;

  public GroupDialer(Network network, HelloHandshake hello) {
    this.network = network;
    this.hello = hello;
  }

  /**
   * @throws UnreachableException if the connection fails, or if either side rejects the other
   */
  @Override
  public Channel dial(String server, String address)
      throws UnreachableException, InterruptedException {
    try {
      return open(server, address);
    } catch (BackstayException e) {
      throw new UnreachableException(
          "%s at %s refused the connection: %s: %s"
              .formatted(server, address, e.error().message(), e.error().found()),
          e);
    }
  }

  /** Like {@link #dial}, but passes refusals on to the caller. */
  Channel open(String server, String address)
      throws BackstayException, UnreachableException, InterruptedException {
    return open(server, address, peer -> peer.name().equals(server));
  }

  /** Like {@link #open}, but connects to the catalog, whose name may be unknown. */
  Channel openCatalog(String address)
      throws BackstayException, UnreachableException, InterruptedException {
    return open("the catalog", address, peer -> peer.role() == Role.CATALOG);
  }

  private Channel open(String server, String address, Predicate<Peer> expected)
      throws BackstayException, UnreachableException, InterruptedException {
    Channel channel = connect(server, address);
    boolean agreed = false;
    try {
      Peer peer = channel.peer();
      if (!expected.test(peer)) {
        throw new IOException("it is %s, a %s".formatted(peer.name(), peer.role().externalName()));
      }
      hello.initiate(channel);
      agreed = true;
      return channel;
    } catch (IOException e) {
      throw new UnreachableException("%s at %s: %s".formatted(server, address, e.getMessage()), e);
    } finally {
      if (!agreed) channel.close();
    }
  }

  private Channel connect(String server, String address) throws UnreachableException {
    try {
      return network.connect(address);
    } catch (IOException e) {
      throw new UnreachableException(
          server, DisconnectFormatter.describe(Objects.requireNonNullElse(e.getCause(), e)), e);
    }
  }
}
