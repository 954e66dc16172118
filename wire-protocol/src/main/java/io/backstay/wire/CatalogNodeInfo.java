package io.backstay.wire;

import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Names;
import io.backstay.model.SignedContent;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A catalog node's view of itself and of the Raft cluster.
 *
 * @param id the node's Raft id: its name and a random suffix that changes whenever it loses its
 *     files. Empty if it has no Raft log
 * @param cluster identifies the Raft group; empty like {@code id}
 * @param lastIndex index of the newest entry in its log; for a single node, the revision
 * @param commitIndex index of the newest entry that it knows to be committed
 * @param leader name of the leader, as far as it knows
 * @param voters Raft ids
 * @param standbys Raft ids of the nodes that follow the log without voting
 * @param isChanging whether a change of these members is not committed yet
 * @param peers what it knows about the other nodes
 * @param nodes the newest {@link io.backstay.model.CatalogNodeList} that it knows
 * @param error why it takes no part
 * @param details present only if requested
 */
public record CatalogNodeInfo(
    String name,
    State state,
    Optional<String> id,
    Optional<String> cluster,
    long term,
    long lastIndex,
    long commitIndex,
    Optional<String> leader,
    List<String> voters,
    List<String> standbys,
    boolean isChanging,
    List<PeerState> peers,
    Optional<SignedContent> nodes,
    Instant clock,
    Optional<String> error,
    Optional<Details> details)
    implements Reply.CatalogNodeReply {

  private static final Duration CLOCK_SKEW_MAX = Duration.ofMinutes(5);

  /** A node's part in Raft. */
  public enum State {
    /** The node answers for the catalog. A single node is always the leader. */
    LEADER,
    FOLLOWER,
    CANDIDATE,
    /** The node has no log. It waits for a leader to add it. */
    EMPTY,
    /** The node cannot use its log. It is filled again once a leader answers. */
    DAMAGED
  }

  /**
   * @param lastAnswer empty if the node has not answered since this process started
   * @param behindSince since when its log has lacked committed entries; empty if it lacks none
   */
  public record PeerState(
      String name, Optional<Instant> lastAnswer, Optional<Instant> behindSince) {}

  /**
   * @param lastTerm term of the newest entry in its log
   * @param appliedVersion the state that the node has applied
   * @param stateHash hash of that state; nodes with the same mark must have the same hash
   * @param isOld whether a server knows a later state, so that the catalog refuses changes
   * @param notifies whether {@code notify set} was run on the node's host
   * @param operators number of operators that the node accepts
   * @param temporalCertificate of the Temporal server on the node's host, in PEM
   */
  public record Details(
      long lastTerm,
      Optional<CatalogVersion> appliedVersion,
      String stateHash,
      boolean isOld,
      boolean notifies,
      int operators,
      Optional<Bytes> temporalCertificate) {}

  public CatalogNodeInfo {
    Names.requireValid("server", name);
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(clock, "clock");
    voters = List.copyOf(voters);
    standbys = List.copyOf(standbys);
    peers = List.copyOf(peers);
  }

  /** Creates a Raft id. */
  public static String newRaftId(String name, RandomGenerator random) {
    return name + "@" + HexFormat.of().toHexDigits(random.nextInt());
  }

  /** The node's name in a Raft id. */
  public static String nodeNameOfRaftId(String id) {
    return id.split("@", -1)[0];
  }

  /**
   * Whether a node's clock differs by more than five minutes from a clock that most of the nodes
   * share. Such a node neither leads nor is active.
   *
   * @param offsets how far each node's clock is ahead of a common reference, by name
   */
  public static boolean isClockSkewed(String node, Map<String, Duration> offsets) {
    Duration own = offsets.get(node);
    if (own == null) return false;
    return offsets.values().stream()
        .filter(other -> !clocksAgree(other, own))
        .anyMatch(other ->
            2 * offsets.values().stream().filter(duration -> clocksAgree(duration, other)).count()
                > offsets.size());
  }

  private static boolean clocksAgree(Duration duration, Duration other) {
    return duration.minus(other).abs().compareTo(CLOCK_SKEW_MAX) <= 0;
  }
}
