package io.backstay.fake;

import io.backstay.platform.ChannelContract;
import io.backstay.platform.Env;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import java.time.Duration;
import org.junit.jupiter.api.Nested;

class MemoryNetworkTest {
  @Nested
  class Contract extends ChannelContract {
    private final MemoryNetworkFabric wire = new MemoryNetworkFabric(Env.system());

    @Override
    protected Network network(Peer identity) {
      return new MemoryNetwork(wire, identity);
    }
  }

  @Nested
  class DelayedContract extends ChannelContract {
    private final MemoryNetworkFabric wire = new MemoryNetworkFabric(Env.system());

    @Override
    protected Network network(Peer identity) {
      wire.delay(Duration.ofNanos(20_000));
      return new MemoryNetwork(wire, identity);
    }
  }
}
