package io.backstay.client.status;

import io.backstay.policy.Lateness;
import io.backstay.policy.Placement;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * What the servers reported about their volumes.
 *
 * @param volumes by server; unreachable servers are omitted
 * @param last when each server last responded, if ever
 * @param lateness the schedules that determine whether a volume is overdue
 * @param placement locations of the archives
 */
record VolumeAnswers(
    Map<String, Reply.Volumes> volumes,
    Map<String, Instant> last,
    Instant now,
    Lateness lateness,
    Placement placement) {

  VolumeAnswers {
    volumes = new TreeMap<>(volumes);
    last = Map.copyOf(last);
  }

  Optional<Reply.VolumeFacts> facts(String server, String volume) {
    return Optional.ofNullable(volumes.get(server)).flatMap(answer -> answer.find(volume));
  }

  StatusReport.State state(String server) {
    return volumes.containsKey(server) ? StatusReport.State.UP : StatusReport.State.UNKNOWN;
  }

  /** When the server last responded; empty if it is reachable now or has never responded. */
  Optional<Instant> unknownSince(String server) {
    return volumes.containsKey(server) ? Optional.empty() : Optional.ofNullable(last.get(server));
  }
}
