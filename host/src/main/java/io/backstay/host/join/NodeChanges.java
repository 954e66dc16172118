package io.backstay.host.join;

import io.backstay.client.status.CatalogStatus;
import io.backstay.client.status.StatusReport;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.NodeLists;
import io.backstay.model.NodeList;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Protocol;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Adds and removes catalog nodes while the group runs (rule C7). For the first host. Each step
 * first looks at what has been done, so an interrupted change is completed by repeating it.
 */
public final class NodeChanges {

  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

  /** A host that was installed from source may have to build Temporal first. */
  private static final Duration JOIN_MAX = Duration.ofMinutes(15);

  private static final Duration SETTLE_MAX = Duration.ofMinutes(2);
  private static final Duration REMIND_EVERY = Duration.ofMinutes(1);

  private final LocalGroup local;
  private final Layout layout;
  private final GroupFile group;
  private final Servers servers;
  private final NodeLists lists;
  private final Time time;
  private final Consumer<String> say;

  /**
   * @throws RefusedException {@code wrong-state} if this is not the first host
   */
  public NodeChanges(LocalGroup local, Time time, Consumer<String> say)
      throws RefusedException, IOException {
    this.local = local;
    this.layout = local.layout();
    this.group = local.running();
    if (!group.isOfFirstHost())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "only the first host can change the nodes of the catalog")
              .attempted("change the nodes")
              .next(
                  "run the command on %s. If that host is lost, first run 'backstay kit restore' on a host with a node"
                      .formatted(group.catalog().host())));
    this.servers = local.connection().servers(group);
    this.lists = new NodeLists(layout, group);
    this.time = time;
    this.say = say;
  }

  /** What a new node does while three others vote. */
  public enum Duty {
    STANDBY,
    SPARE
  }

  /**
   * Gives each of these hosts a node and a worker. Returns once every new node has its role and is
   * healthy.
   */
  public CatalogStatus add(Set<String> hosts, Duty duty)
      throws RefusedException, IOException, InterruptedException {
    String attempted = "add catalog nodes on " + String.join(", ", hosts);
    Membership known = NodeLists.current(servers);
    requireHosts(known, hosts, attempted);
    requireCount(known, hosts, attempted);
    requireUpgraded(hosts, attempted);
    for (String host : hosts) {
      if (nodeOn(known, host).isPresent()) continue;
      invite(known, host);
      await(
          JOIN_MAX,
          attempted,
          "%s has not started its node; on that host, see logs/join.out in the group's directory"
              .formatted(host),
          () -> nodeOn(NodeLists.current(servers), host).isPresent());
    }

    Membership enrolled = NodeLists.current(servers);
    Set<String> named =
        hosts.stream()
            .map(host -> nodeOn(enrolled, host).orElseThrow().name())
            .collect(Collectors.toSet());
    lists.change(
        servers,
        list ->
            list.next(
                NodeList.VOTERS,
                list.authority(),
                list.nodes().stream()
                    .map(node ->
                        named.contains(node.name()) ? node.withSpare(duty == Duty.SPARE) : node)
                    .toList()));
    say.accept("waiting for the nodes to catch up");
    await(
        SETTLE_MAX, attempted, "the nodes have not caught up yet", () -> status().isSettled(named));
    return status();
  }

  private void requireHosts(Membership known, Set<String> hosts, String attempted)
      throws RefusedException {
    for (String host : hosts)
      if (known.servers().stream()
          .noneMatch(server -> server.node().equals(host) && server.role() != Role.GATEWAY))
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.UNKNOWN_SERVER,
                    "the group has no host '%s' with a server other than a gateway".formatted(host))
                .attempted(attempted)
                .next("let the host join first: backstay host invite " + host));
  }

  private static void requireCount(Membership known, Set<String> hosts, String attempted)
      throws RefusedException {
    long count =
        known.nodes().size() + hosts.stream().filter(host -> nodeOn(known, host).isEmpty()).count();
    if (count >= NodeList.VOTERS && count <= NodeList.NODES_MAX) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "a replicated catalog has %d to %d nodes"
                    .formatted(NodeList.VOTERS, NodeList.NODES_MAX))
            .attempted(attempted)
            .found(
                count == 2
                    ? "only 2 nodes; losing either would stop the catalog"
                    : count + (count == 1 ? " node" : " nodes"))
            .next(
                count < NodeList.VOTERS
                    ? "name two other hosts: backstay catalog add HOST HOST"
                    : "remove a node first"));
  }

  /** An older server would not know the new commands. */
  private void requireUpgraded(Set<String> hosts, String attempted)
      throws RefusedException, IOException, InterruptedException {
    StatusReport report = local.client(group).status().report();
    List<String> obstacles = new ArrayList<>();
    Optional<String> own =
        report.servers().stream()
            .filter(server -> group.has(server.name()))
            .flatMap(server -> server.software().stream())
            .findFirst();
    for (StatusReport.Server server : report.servers()) {
      if (server.software().isPresent() && !server.software().equals(own))
        obstacles.add("%s runs %s".formatted(server.name(), server.software().get()));
      else if (hosts.contains(server.node())
          && server.role().storesVolumes()
          && server.state() != StatusReport.State.UP)
        obstacles.add("%s on %s does not answer".formatted(server.name(), server.node()));
    }
    if (report.protocol() < Protocol.VERSION_MAX) obstacles.add("the upgrade is not finished");
    if (obstacles.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE, "the hosts must be running, and the group fully upgraded")
            .attempted(attempted)
            .found(String.join("; ", obstacles))
            .next("see 'backstay doctor'; after an upgrade, run: backstay host upgrade --finish"));
  }

  private static Optional<ServerRecord> nodeOn(Membership known, String host) {
    return known.nodes().stream().filter(node -> node.node().equals(host)).findFirst();
  }

  /** The host joins again, with the additional servers. Its keys never leave it. */
  private void invite(Membership known, String host)
      throws RefusedException, IOException, InterruptedException {
    List<ServerRecord> there = new ArrayList<>();
    for (ServerRecord server : known.servers()) {
      if (!server.node().equals(host)) continue;
      if (known.hasRetired(server.name()))
        servers.tell(Servers.CATALOG, new Command.RemoveServer(server.name()));
      else there.add(server);
    }
    // An interrupted attempt has already chosen names, which the host may be using.
    Map<String, Role> seats = new TreeMap<>();
    Invitation.of(layout, host)
        .ifPresent(earlier ->
            earlier
                .servers()
                .forEach((name, role) -> {
                  if ((role == Role.CATALOG || role == Role.WORKER) && !known.hasRetired(name))
                    seats.put(name, role);
                }));
    there.forEach(server -> seats.put(server.name(), server.role()));
    Map<Role, Integer> lacking = new EnumMap<>(Role.class);
    for (Role role : List.of(Role.CATALOG, Role.WORKER))
      if (!seats.containsValue(role)) lacking.put(role, 1);
    seats.putAll(local.processes().nameServers(lacking, say));

    ServerRecord messenger =
        there.stream()
            .filter(server -> server.role() != Role.GATEWAY)
            .min(Comparator.comparing(server -> !server.role().storesVolumes()))
            .orElseThrow();
    String line = Invitation.issue(layout, group, host, messenger.host(), seats, Map.of(), time);
    servers.tell(messenger.name(), new Command.OfferInvitation(line));
    say.accept("%s is starting its node".formatted(host));
  }

  /** Removes the nodes of these hosts, whether or not they answer. Their other servers stay. */
  public CatalogStatus remove(Set<String> hosts)
      throws RefusedException, IOException, InterruptedException {
    String attempted = "remove the catalog nodes on " + String.join(", ", hosts);
    Membership known = NodeLists.current(servers);
    List<String> leaving =
        known.servers().stream()
            .filter(server -> server.role() == Role.CATALOG && hosts.contains(server.node()))
            .map(ServerRecord::name)
            .toList();
    // An interrupted attempt may have deleted the records of some of the nodes.
    boolean isResumed = !leaving.isEmpty() && leaving.stream().allMatch(known::hasRetired);
    if (!isResumed || hosts.contains(group.node()))
      for (String host : hosts) requireRemovable(known, host, attempted);
    List<ServerRecord> staying =
        known.nodes().stream().filter(node -> !leaving.contains(node.name())).toList();
    if (known.isReplicated()) requireMajority(staying, attempted);
    lists.change(
        servers,
        list ->
            list.next(
                staying.size() >= NodeList.VOTERS ? list.voters() : 1,
                list.authority(),
                list.nodes().stream().filter(node -> !leaving.contains(node.name())).toList()));
    // Raft needs the leaving nodes until the change is committed, and only members can connect.
    await(
        SETTLE_MAX,
        attempted,
        "the remaining nodes have not taken over yet",
        () -> status().isSettled(Set.of()));
    for (String node : leaving) servers.tell(Servers.CATALOG, new Command.RemoveServer(node));
    for (String host : hosts) Invitation.withdraw(layout, host);
    return status();
  }

  private void requireRemovable(Membership known, String host, String attempted)
      throws RefusedException {
    if (host.equals(group.node()))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the first host always has a node")
              .attempted(attempted)
              .next(
                  "stop this host, run 'backstay kit restore' on another host with a node, and repeat the command there"));
    if (known.servers().stream()
        .noneMatch(server -> server.node().equals(host) && server.role() == Role.CATALOG))
      throw new RefusedException(
          Refusal.of(RefusalCode.UNKNOWN_SERVER, "'%s' has no catalog node".formatted(host))
              .attempted(attempted)
              .next("backstay catalog status"));
  }

  /**
   * Refuses a change that would leave two nodes, or that the remaining nodes could not complete.
   */
  private void requireMajority(List<ServerRecord> staying, String attempted)
      throws RefusedException, IOException, InterruptedException {
    if (staying.size() == 2)
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "only 2 nodes would remain; losing either would stop the catalog")
              .attempted(attempted)
              .next(
                  "first add a node on another host: backstay catalog add HOST; or go back to one node by naming both other hosts"));
    CatalogStatus status = status();
    List<String> silent =
        staying.stream().map(ServerRecord::name).filter(node -> !status.answers(node)).toList();
    if (staying.size() - silent.size() >= Math.min(staying.size(), NodeList.VOTERS)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "too few of the remaining nodes answer")
            .attempted(attempted)
            .found("no answer from " + String.join(", ", silent))
            .next("start them, or name their hosts too"));
  }

  private CatalogStatus status() throws IOException, InterruptedException {
    return local.client(group).catalog().status();
  }

  private interface Condition {
    boolean holds() throws RefusedException, IOException, InterruptedException;
  }

  /** The catalog may be without a leader for a moment meanwhile. */
  private void await(Duration limit, String attempted, String otherwise, Condition condition)
      throws RefusedException, IOException, InterruptedException {
    long begun = time.nanos();
    for (long reminders = 1; ; time.sleep(LOOK_EVERY)) {
      try {
        if (condition.holds()) return;
      } catch (UnreachableException e) {
        // Try again.
      }
      long waited = time.nanos() - begun;
      if (waited > limit.toNanos())
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.UNREACHABLE,
                    "the change is not complete after %d minutes".formatted(limit.toMinutes()))
                .attempted(attempted)
                .found(otherwise)
                .next("check 'backstay catalog status', then repeat the command"));
      if (waited > reminders * REMIND_EVERY.toNanos()) {
        say.accept(otherwise);
        reminders++;
      }
    }
  }
}
