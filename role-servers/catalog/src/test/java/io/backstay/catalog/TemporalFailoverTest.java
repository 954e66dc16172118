package io.backstay.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests when the catalog's leader (c0) moves Temporal off the host of node c1 (rule C12). */
class TemporalFailoverTest {
  private static final List<String> NODES = List.of("c0", "c1", "c2");
  private static final ActiveTemporalHost ACTIVE =
      new ActiveTemporalHost("c1", 1, Optional.empty());

  private final Membership group =
      new Membership(
          Stream.of(0, 1, 2)
              .flatMap(host ->
                  Stream.of(server("c", Role.CATALOG, host), server("w", Role.WORKER, host)))
              .toList(),
          Optional.of(
              CatalogNodeList.singleNode("g", CatalogCluster.node("c0"))
                  .nextVersionWithNodes(
                      3, "c0", NODES.stream().map(CatalogCluster::node).toList())),
          Optional.of(ACTIVE));

  private volatile boolean isTemporalUp = true;

  private final ManualEnv time = new ManualEnv(Instant.EPOCH, 1);

  private Set<String> fullHosts = Set.of();
  private final PeerMonitor peers = new PeerMonitor("c0", new LeaderContext(), time);
  private final TemporalFailover watch = new TemporalFailover(peers, time);

  @Test
  void theRoleStaysWhileTemporalServes() throws Exception {
    assertThat(after(120, "c1", "c2")).isEmpty();
  }

  @Test
  void theRoleMovesAfterAnOutageOfThirtySeconds() throws Exception {
    isTemporalUp = false;
    assertThat(after(29, "c1", "c2")).isEmpty();
    assertThat(after(2, "c1", "c2")).contains(ACTIVE.movedTo("c2"));
  }

  @Test
  void theRoleMovesFromAFullDiskToAHostWithSpace() throws Exception {
    fullHosts = Set.of("h1", "h2");
    assertThat(after(40, "c1", "c2")).contains(ACTIVE.movedTo("c0"));
    fullHosts = Set.of("h0", "h1", "h2");
    assertThat(after(40, "c1", "c2")).isEmpty();
  }

  @Test
  void theRoleLeavesAHostThatAnswersButCannotOpenConnections() throws Exception {
    assertThat(after(40, "c2")).contains(ACTIVE.movedTo("c2"));
  }

  @Test
  void theRoleSkipsAHostThatCannotOpenConnections() throws Exception {
    isTemporalUp = false;
    assertThat(after(40, "c1")).contains(ACTIVE.movedTo("c0"));
  }

  /**
   * Lets time pass while every node answers the leader, and returns the leader's last decision.
   *
   * @param asking the nodes that can also open connections to the leader
   */
  private Optional<ActiveTemporalHost> after(int seconds, String... asking)
      throws InterruptedException {
    Optional<ActiveTemporalHost> decision = Optional.empty();
    for (int second = 0; second < seconds; second++) {
      time.advance(Duration.ofSeconds(1));
      for (String node : List.of("c1", "c2")) peers.queryInfo(node);
      for (String node : asking) peers.recordContactFrom(node);
      decision = watch.pollForNewHost(group, 1, Set.copyOf(NODES));
    }
    return decision;
  }

  private static ServerRecord server(String letter, Role role, int host) {
    return new ServerRecord(letter + host, role, "h" + host, "h%d:1".formatted(host), "");
  }

  private final class LeaderContext extends FakeNodeContext {
    @Override
    public Membership membership() {
      return group;
    }

    @Override
    public Reply callServer(ServerRecord server, Command command, Duration limit) {
      if (server.role() == Role.WORKER)
        return new Reply.WorkerInfo(
            Optional.empty(),
            List.of(),
            Map.of(),
            !isTemporalUp,
            Optional.empty(),
            Optional.of(1L),
            fullHosts.contains(server.host()));
      return new CatalogNodeInfo(
          server.name(),
          CatalogNodeInfo.State.FOLLOWER,
          Optional.empty(),
          Optional.empty(),
          1,
          0,
          0,
          Optional.of("c0"),
          List.of(),
          List.of(),
          false,
          List.of(),
          Optional.empty(),
          time.now(),
          Optional.empty(),
          Optional.empty());
    }
  }
}
