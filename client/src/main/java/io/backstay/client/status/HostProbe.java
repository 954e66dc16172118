package io.backstay.client.status;

import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;

/** Inspects the host on which a client runs. The {@code host} module implements it. */
public interface HostProbe {
  Host host();

  /** Collects the facts now. */
  HostFacts facts(Instant now) throws IOException;

  /** Records that these servers have responded; see {@link HostFacts#lastSeen}. */
  void seen(Collection<String> servers, Instant now);

  /** The current reports of other hosts. Only a gateway receives any. */
  default List<HostReport> reports() {
    return List.of();
  }
}
