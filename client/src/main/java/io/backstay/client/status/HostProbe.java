package io.backstay.client.status;

import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;

/** Inspects the host on which a client runs. The {@code host} module implements it. */
public interface HostProbe {
  HostProfile hostProfile();

  /** Collects the facts now. */
  HostInspection inspect(Instant now) throws IOException;

  /** Records that these servers have responded; see {@link HostInspection#lastSeen}. */
  void recordServersSeen(Collection<String> servers, Instant now);

  /** The current reports of other hosts. Only a gateway receives any. */
  default List<HostReport> remoteHostReports() {
    return List.of();
  }
}
