package io.backstay.fake;

import io.backstay.wire.Channel;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.random.RandomGenerator;

/** The network as one simulated process sees it, with the identity from its certificate. */
public final class MemoryNetwork implements Network {
  private final MemoryNetworkFabric wire;
  private final Peer self;
  private volatile boolean dead;

  public MemoryNetwork(MemoryNetworkFabric wire, Peer self) {
    this.wire = wire;
    this.self = self;
  }

  @Override
  public Channel connect(String address) throws IOException {
    return wire.connect(this, address);
  }

  @Override
  public Listener listen(String address) throws IOException {
    return wire.listen(this, address);
  }

  /**
   * Kills the process: its listeners and connections are closed. The first few frames in flight
   * from it still arrive. All further operations of the process throw {@link ProcessDiedError}.
   */
  public void killProcess(RandomGenerator random) {
    dead = true;
    wire.closeAllOf(this, random);
  }

  Peer self() {
    return self;
  }

  void requireAlive() {
    if (dead) throw new ProcessDiedError(self.name() + " is dead and uses the network");
  }
}
