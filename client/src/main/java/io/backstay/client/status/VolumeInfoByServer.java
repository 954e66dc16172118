package io.backstay.client.status;

import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * What the servers reported about their volumes.
 *
 * @param volumes by server; unreachable servers are omitted
 * @param lastSeen when each server last responded, if ever
 * @param overdueChecker the schedules that determine whether a volume is overdue
 * @param placement locations of the archives
 */
record VolumeInfoByServer(
    Map<String, Reply.Volumes> volumes,
    Map<String, Instant> lastSeen,
    Instant now,
    OverdueChecker overdueChecker,
    PlacementPolicy placement) {

  VolumeInfoByServer {
    volumes = new TreeMap<>(volumes);
    lastSeen = Map.copyOf(lastSeen);
  }

  Optional<Reply.VolumeInfo> info(String server, String volume) {
    return Optional.ofNullable(volumes.get(server)).flatMap(reply -> reply.find(volume));
  }

  StatusReport.ProcessState state(String server) {
    return volumes.containsKey(server)
        ? StatusReport.ProcessState.UP
        : StatusReport.ProcessState.UNKNOWN;
  }

  /** When the server last responded; empty if it is reachable now or has never responded. */
  Optional<Instant> unknownSince(String server) {
    return volumes.containsKey(server)
        ? Optional.empty()
        : Optional.ofNullable(lastSeen.get(server));
  }
}
