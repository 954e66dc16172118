package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.model.Role;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * A worker's view of the new copies that replace those on unreachable archives. All counts are
 * numbers of volumes.
 *
 * @param down the servers that have not answered the worker for 30 s
 * @param completed volumes that have all their copies again, although an archive is still down
 * @param bytesLeft bytes still to be sent for the copies that are queued or in flight
 * @param secondsLeft empty until a rate is known
 * @param waiting the volumes that lack a copy and are not queued, by reason
 */
public record ReplicaReplacementInfo(
    List<DownServer> down,
    int queued,
    List<ActiveCopy> inFlight,
    int completed,
    long bytesLeft,
    Optional<Long> secondsLeft,
    List<WaitingVolumes> waiting) {
  public ReplicaReplacementInfo {
    down = List.copyOf(down);
    inFlight = List.copyOf(inFlight);
    waiting = List.copyOf(waiting);
  }

  /** There is nothing to repair. */
  public static ReplicaReplacementInfo idle(List<DownServer> down) {
    return new ReplicaReplacementInfo(down, 0, List.of(), 0, 0, Optional.empty(), List.of());
  }

  /**
   * @param lastSeen empty if the server has not answered since the worker started
   */
  public record DownServer(String server, Role role, Optional<Instant> lastSeen) {}

  /** A copy that is being made. */
  public record ActiveCopy(String volume, String from, String to) {}

  /**
   * @param message the reason and the next step, for people
   * @param volumes the first 20 of the {@code count} volumes
   */
  public record WaitingVolumes(
      DelayReason reason, String message, int count, List<String> volumes) {
    public WaitingVolumes {
      volumes = List.copyOf(volumes);
    }
  }

  /** Why a volume does not get its new copy now. */
  public enum DelayReason {
    /** No policy asks for new copies of the volume. */
    NO_POLICY,
    /** The archive has not been down for as long as the policy says. */
    DELAY,
    /** The network may be partitioned. */
    MAJORITY_UNREACHABLE,
    /** No reachable archive has a point to copy. */
    NO_SOURCE,
    /** No other archive is reachable and has enough space. */
    NO_TARGET,
    /** The last attempt failed or was cancelled; the next one follows after a pause. */
    FAILED;

    /** The name in output, such as "majority-unreachable". */
    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /** The number of volumes that wait for this reason. */
  public int waitingCount(DelayReason reason) {
    return waiting.stream()
        .filter(volumes -> volumes.reason() == reason)
        .mapToInt(WaitingVolumes::count)
        .sum();
  }
}
