package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.backstay.client.status.CatalogStatus.Node;
import io.backstay.client.status.CatalogStatus.NodeHealth;
import io.backstay.client.status.CatalogStatus.RaftRole;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Membership;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What {@code catalog status} and {@code doctor} conclude from the nodes' answers (rule C8). */
class CatalogStatusTest {
  private static final Instant NOW = Instant.parse("2026-12-22T12:00:00Z");
  private static final long COMMITTED = 40;

  /** The answer of a healthy node whose leader is c0, until a test changes it. */
  private static final class NodeReplyBuilder {
    CatalogNodeInfo.State state = CatalogNodeInfo.State.FOLLOWER;
    String idSuffix = "@1";
    Optional<String> leader = Optional.of("c0");
    List<String> voters = List.of("c0@1", "c1@1", "c2@1");
    long term = 3;
    long index = COMMITTED;
    List<CatalogNodeInfo.PeerState> peers = List.of();
    Instant clock = NOW;
    String stateHash = "same";
    boolean notifies = true;
    int operators = 2;

    CatalogNodeInfo of(String name) {
      var mark = new CatalogVersion(new GroupHistory("0000000a", List.of()), index);
      return new CatalogNodeInfo(
          name,
          state,
          Optional.of(name + idSuffix),
          Optional.of("cluster"),
          term,
          index,
          index,
          leader,
          voters,
          List.of("c3@1"),
          false,
          peers,
          Optional.empty(),
          clock,
          Optional.empty(),
          Optional.of(
              new CatalogNodeInfo.Details(
                  term,
                  Optional.of(mark),
                  stateHash,
                  false,
                  notifies,
                  operators,
                  Optional.empty())));
    }
  }

  private final NodeReplyBuilder c0 = new NodeReplyBuilder();
  private final NodeReplyBuilder c1 = new NodeReplyBuilder();
  private final NodeReplyBuilder c2 = new NodeReplyBuilder();
  private final Map<String, NodeReplyBuilder> answers =
      new TreeMap<>(Map.of("c0", c0, "c1", c1, "c2", c2));
  private final Map<String, ServerRecord> nodes = new TreeMap<>();
  private final Set<String> spares = new TreeSet<>();

  CatalogStatusTest() {
    c0.state = CatalogNodeInfo.State.LEADER;
    Stream.of(0, 1, 2).forEach(this::addNode);
  }

  private void addNode(int number) {
    String name = "c" + number;
    nodes.put(name, new ServerRecord(name, Role.CATALOG, "h" + number, "h" + number + ":1", ""));
  }

  private Membership group() {
    List<CatalogNodeList.Node> listed =
        nodes.keySet().stream()
            .map(name -> new CatalogNodeList.Node(name, spares.contains(name), name, ""))
            .toList();
    return new Membership(
        List.copyOf(nodes.values()),
        Optional.of(new CatalogNodeList("g", 1, CatalogNodeList.VOTERS, "c0", listed, List.of())),
        Optional.empty());
  }

  private Map<String, CatalogNodeInfo> info() {
    Map<String, CatalogNodeInfo> info = new TreeMap<>();
    answers.forEach((name, replyBuilder) -> info.put(name, replyBuilder.of(name)));
    return info;
  }

  private CatalogStatus status() {
    return CatalogStatus.of(group(), info());
  }

  private List<Problem> problems() {
    return new CatalogNodeDiagnoser(group(), status(), info(), report()).diagnose();
  }

  private StatusReport report() {
    return new StatusReportBuilder(NOW).catalog(status()).build();
  }

  private void assertOnlyProblem(Kind kind, String words) {
    assertThat(problems()).extracting(Problem::kind).containsExactly(kind);
    assertThat(problems().getFirst().summary()).contains(words);
  }

  @Test
  void threeNodesThatAgreeAreHealthy() {
    assertThat(status().leader()).contains("c0");
    assertThat(status().committed()).isEqualTo(COMMITTED);
    assertThat(status().activeHost()).isEqualTo("h0");
    assertThat(status().isHealthy()).isTrue();
    assertThat(problems()).isEmpty();
  }

  @Test
  void furtherNodesAreStandbysOrSpares() {
    Stream.of(3, 4).forEach(this::addNode);
    assertThat(status().nodes())
        .extracting(Node::role)
        .containsExactly(
            RaftRole.LEADER,
            RaftRole.FOLLOWER,
            RaftRole.FOLLOWER,
            RaftRole.STANDBY,
            RaftRole.SPARE);
  }

  /**
   * {@code catalog add} waits until the status is settled. It used to return before the leader had
   * made the new node a standby, and so printed the wrong role.
   */
  @Test
  void aChangeIsInProgressUntilEachNodeHasTheRequestedRole() {
    for (int number : List.of(3, 4)) {
      addNode(number);
      answers.put("c" + number, new NodeReplyBuilder());
    }
    assertThat(status().isMembershipSettled(Set.of("c4"))).isFalse();
    spares.add("c4");
    assertThat(status().isMembershipSettled(Set.of("c4"))).isTrue();
    spares.add("c3");
    assertThat(status().isMembershipSettled(Set.of("c3"))).isFalse();
  }

  @Test
  void ofTwoLeadersTheOneWithTheHigherTermCounts() {
    c1.state = CatalogNodeInfo.State.LEADER;
    c1.term++;
    assertThat(status().leader()).contains("c1");
    assertThat(status().term()).isEqualTo(c1.term);
  }

  @Test
  void aSilentNodeIsDownSinceItLastAnsweredTheLeader() {
    Instant last = NOW.minusSeconds(90);
    answers.remove("c2");
    c0.peers = List.of(new CatalogNodeInfo.PeerState("c2", Optional.of(last), Optional.empty()));
    assertThat(status().nodes())
        .extracting(Node::name, Node::state, Node::since)
        .contains(tuple("c2", NodeHealth.DOWN, Optional.of(last)));
    assertThat(status().isHealthy()).isFalse();
  }

  @Test
  void aNodeWhoseNewIdTheLeaderDoesNotListIsEmpty() {
    c2.idSuffix = "@2";
    assertThat(status().nodes().getLast().state()).isEqualTo(NodeHealth.EMPTY);
  }

  @Test
  void aNodeThatIsBehindBecomesAProblemAfterAMinute() {
    c2.index -= 7;
    c0.peers = behindSince(NOW.minusSeconds(10));
    assertThat(status().nodes().getLast().behind()).contains(7L);
    assertThat(problems()).isEmpty();

    c0.peers = behindSince(NOW.minusSeconds(61));
    assertOnlyProblem(Kind.NODE_BEHIND, "c2 lacks committed changes");
  }

  private static List<CatalogNodeInfo.PeerState> behindSince(Instant since) {
    return List.of(new CatalogNodeInfo.PeerState("c2", Optional.of(NOW), Optional.of(since)));
  }

  @Test
  void withoutAMajorityTheSilentHostsAreNamed() {
    answers.keySet().retainAll(List.of("c1"));
    c1.leader = Optional.empty();
    assertThat(status().nodes())
        .extracting(Node::state)
        .containsExactly(NodeHealth.DOWN, NodeHealth.ELECTING, NodeHealth.DOWN);
    assertOnlyProblem(Kind.CATALOG_UNREACHABLE, "those on h0, h2 are unavailable");
  }

  @Test
  void differentStatesAtOneRevisionAreReported() {
    c1.stateHash = "other";
    assertOnlyProblem(Kind.NODE_DIVERGED, "the state of c1");
  }

  @Test
  void theClockThatDiffersFromTheMajorityIsWrong() {
    c2.clock = NOW.plus(Duration.ofMinutes(6));
    assertOnlyProblem(Kind.CLOCK_SKEWED, "the clock of h2");
  }

  @Test
  void aNodeThatDoesNotAnswerIsReportedAsUnchecked() {
    assertThat(Diagnosis.unknown(report(), "c0")).isEmpty();
    answers.remove("c2");
    assertThat(Diagnosis.unknown(report(), "c0"))
        .containsExactly("the log and the clock of catalog node c2");
  }

  @Test
  void twoVotersInOneRackAreReported() {
    for (String name : List.of("c0", "c2"))
      nodes.put(name, nodes.get(name).withLabels(Map.of("rack", "r1")));
    assertOnlyProblem(Kind.VOTERS_NOT_SPREAD, "2 of the catalog's voters are in rack r1");
  }

  @Test
  void aHostThatCannotNotifyIsReported() {
    c1.notifies = false;
    assertOnlyProblem(Kind.NOTIFY_MISSING, "h1 has no recipient");
  }

  @Test
  void aSingleOperatorKeyIsReported() {
    answers.values().forEach(replyBuilder -> replyBuilder.operators = 1);
    assertOnlyProblem(Kind.KEYS_NOT_SPREAD, "only h0 has an operator's key");
  }

  @Test
  void noRecoveryIsAdvisedWhileANodeFollowsALeader() {
    answers.remove("c0");
    assertOnlyProblem(Kind.CATALOG_UNREACHABLE, "this host cannot reach it");
  }

  @Test
  void aLeaderThatDiffersFromBothFollowersIsTheOneToRepair() {
    c0.stateHash = "other";
    assertOnlyProblem(Kind.NODE_DIVERGED, "the state of c0");
  }

  @Test
  void aMissingVoterIsAProblem() {
    c0.voters = List.of("c0@1", "c1@1");
    assertOnlyProblem(Kind.VOTERS_NOT_SPREAD, "only 2 of its 3 voters");
  }
}
