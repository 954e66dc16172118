package io.backstay.host.join;

import io.backstay.client.status.CatalogStatus;
import io.backstay.client.status.StatusReport;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.CatalogNodeListEditor;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.ServerRpc;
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
 * Adds and removes catalog nodes while the group runs. For the first host. Each step first looks at
 * what has been done, so an interrupted change is completed by repeating it.
 */
public final class CatalogNodeAdmin {

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /** A host that was installed from source may have to build Temporal first. */
  private static final Duration JOIN_MAX = Duration.ofMinutes(15);

  private static final Duration SETTLE_MAX = Duration.ofMinutes(2);
  private static final Duration REMIND_INTERVAL = Duration.ofMinutes(1);

  private final LocalGroup local;
  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final ServerRpc servers;
  private final CatalogNodeListEditor lists;
  private final Env env;
  private final Consumer<String> onProgress;

  /**
   * @throws BackstayException {@code wrong-state} if this is not the first host
   */
  public CatalogNodeAdmin(LocalGroup local, Env env, Consumer<String> onProgress)
      throws BackstayException, IOException {
    this.local = local;
    this.layout = local.layout();
    this.group = local.requireRunning();
    if (!group.isFirstHost())
      throw ErrorCode.WRONG_STATE
          .exception("only the first host can change the nodes of the catalog")
          .attempted("change the nodes")
          .next(
              "run the command on %s. If that host is lost, first run 'backstay kit restore' on a host with a node"
                  .formatted(group.firstHostCatalogNode().addressHost()));
    this.servers = local.connection().serverRpc(group);
    this.lists = new CatalogNodeListEditor(layout, group);
    this.env = env;
    this.onProgress = onProgress;
  }

  /** What a new node does while three others vote. */
  public enum NonVoterRole {
    STANDBY,
    SPARE
  }

  /**
   * Gives each of these hosts a node and a worker. Returns once every new node has its role and is
   * healthy.
   */
  public CatalogStatus add(Set<String> hosts, NonVoterRole reserveRole)
      throws BackstayException, IOException, InterruptedException {
    String attempted = "add catalog nodes on " + String.join(", ", hosts);
    Membership known = CatalogNodeListEditor.readMembership(servers);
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
          () -> nodeOn(CatalogNodeListEditor.readMembership(servers), host).isPresent());
    }

    Membership enrolled = CatalogNodeListEditor.readMembership(servers);
    Set<String> named =
        hosts.stream()
            .map(host -> nodeOn(enrolled, host).orElseThrow().name())
            .collect(Collectors.toSet());
    lists.update(
        servers,
        list ->
            list.nextVersionWithNodes(
                CatalogNodeList.VOTERS,
                list.authority(),
                list.nodes().stream()
                    .map(node ->
                        named.contains(node.name())
                            ? node.withSpare(reserveRole == NonVoterRole.SPARE)
                            : node)
                    .toList()));
    onProgress.accept("waiting for the nodes to catch up");
    await(
        SETTLE_MAX,
        attempted,
        "the nodes have not caught up yet",
        () -> status().isMembershipSettled(named));
    return status();
  }

  private void requireHosts(Membership known, Set<String> hosts, String attempted)
      throws BackstayException {
    for (String host : hosts)
      if (known.servers().stream()
          .noneMatch(server -> server.host().equals(host) && server.role() != Role.GATEWAY))
        throw ErrorCode.UNKNOWN_SERVER
            .exception(
                "the group has no host '%s' with a server other than a gateway".formatted(host))
            .attempted(attempted)
            .next("let the host join first: backstay host invite " + host);
  }

  private static void requireCount(Membership known, Set<String> hosts, String attempted)
      throws BackstayException {
    long count =
        known.catalogNodes().size()
            + hosts.stream().filter(host -> nodeOn(known, host).isEmpty()).count();
    if (count >= CatalogNodeList.VOTERS && count <= CatalogNodeList.NODES_MAX) return;
    throw ErrorCode.BAD_INPUT
        .exception(
            "a replicated catalog has %d to %d nodes"
                .formatted(CatalogNodeList.VOTERS, CatalogNodeList.NODES_MAX))
        .attempted(attempted)
        .found(
            count == 2
                ? "only 2 nodes; losing either would stop the catalog"
                : count + (count == 1 ? " node" : " nodes"))
        .next(
            count < CatalogNodeList.VOTERS
                ? "name two other hosts: backstay catalog add HOST HOST"
                : "remove a node first");
  }

  /** An older server would not know the new commands. */
  private void requireUpgraded(Set<String> hosts, String attempted)
      throws BackstayException, IOException, InterruptedException {
    StatusReport report = local.client(group).status().report();
    List<String> obstacles = new ArrayList<>();
    Optional<String> own =
        report.servers().stream()
            .filter(server -> group.hasLocalServer(server.name()))
            .flatMap(server -> server.software().stream())
            .findFirst();
    for (StatusReport.Server server : report.servers()) {
      if (server.software().isPresent() && !server.software().equals(own))
        obstacles.add("%s runs %s".formatted(server.name(), server.software().get()));
      else if (hosts.contains(server.host())
          && server.role().holdsVolumeData()
          && server.state() != StatusReport.ProcessState.UP)
        obstacles.add("%s on %s does not answer".formatted(server.name(), server.host()));
    }
    if (report.protocol() < ProtocolVersion.VERSION_MAX)
      obstacles.add("the upgrade is not finished");
    if (obstacles.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception("the hosts must be running, and the group fully upgraded")
        .attempted(attempted)
        .found(String.join("; ", obstacles))
        .next("see 'backstay doctor'; after an upgrade, run: backstay host upgrade --finish");
  }

  private static Optional<ServerRecord> nodeOn(Membership known, String host) {
    return known.catalogNodes().stream().filter(node -> node.host().equals(host)).findFirst();
  }

  /** The host joins again, with the additional servers. Its keys never leave it. */
  private void invite(Membership known, String host)
      throws BackstayException, IOException, InterruptedException {
    List<ServerRecord> there = new ArrayList<>();
    for (ServerRecord server : known.servers()) {
      if (!server.host().equals(host)) continue;
      if (known.isRetiredNode(server.name()))
        servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.RemoveServer(server.name()));
      else there.add(server);
    }
    // An interrupted attempt has already chosen names, which the host may be using.
    Map<String, Role> planned = new TreeMap<>();
    Invitation.find(layout, host)
        .ifPresent(earlier ->
            earlier
                .servers()
                .forEach((name, role) -> {
                  if ((role == Role.CATALOG || role == Role.WORKER) && !known.isRetiredNode(name))
                    planned.put(name, role);
                }));
    there.forEach(server -> planned.put(server.name(), server.role()));
    Map<Role, Integer> lacking = new EnumMap<>(Role.class);
    for (Role role : List.of(Role.CATALOG, Role.WORKER))
      if (!planned.containsValue(role)) lacking.put(role, 1);
    planned.putAll(local.controller().allocateServerNames(lacking, onProgress));

    ServerRecord messenger =
        there.stream()
            .filter(server -> server.role() != Role.GATEWAY)
            .min(Comparator.comparing(server -> !server.role().holdsVolumeData()))
            .orElseThrow();
    String line =
        Invitation.issue(layout, group, host, messenger.addressHost(), planned, Map.of(), env);
    servers.callExpectingSuccess(messenger.name(), new Command.OfferInvitation(line));
    onProgress.accept("%s is starting its node".formatted(host));
  }

  /** Removes the nodes of these hosts, whether or not they answer. Their other servers stay. */
  public CatalogStatus remove(Set<String> hosts)
      throws BackstayException, IOException, InterruptedException {
    String attempted = "remove the catalog nodes on " + String.join(", ", hosts);
    Membership known = CatalogNodeListEditor.readMembership(servers);
    List<String> leaving =
        known.servers().stream()
            .filter(server -> server.role() == Role.CATALOG && hosts.contains(server.host()))
            .map(ServerRecord::name)
            .toList();
    // An interrupted attempt may have deleted the records of some of the nodes.
    boolean isResumed = !leaving.isEmpty() && leaving.stream().allMatch(known::isRetiredNode);
    if (!isResumed || hosts.contains(group.host()))
      for (String host : hosts) requireRemovable(known, host, attempted);
    List<ServerRecord> staying =
        known.catalogNodes().stream().filter(node -> !leaving.contains(node.name())).toList();
    if (known.isCatalogReplicated()) requireMajority(staying, attempted);
    lists.update(
        servers,
        list ->
            list.nextVersionWithNodes(
                staying.size() >= CatalogNodeList.VOTERS ? list.voters() : 1,
                list.authority(),
                list.nodes().stream().filter(node -> !leaving.contains(node.name())).toList()));
    // Raft needs the leaving nodes until the change is committed, and only members can connect.
    await(
        SETTLE_MAX,
        attempted,
        "the remaining nodes have not taken over yet",
        () -> status().isMembershipSettled(Set.of()));
    for (String node : leaving)
      servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.RemoveServer(node));
    for (String host : hosts) Invitation.revoke(layout, host);
    return status();
  }

  private void requireRemovable(Membership known, String host, String attempted)
      throws BackstayException {
    if (host.equals(group.host()))
      throw ErrorCode.WRONG_STATE
          .exception("the first host always has a node")
          .attempted(attempted)
          .next(
              "stop this host, run 'backstay kit restore' on another host with a node, and repeat the command there");
    if (known.servers().stream()
        .noneMatch(server -> server.host().equals(host) && server.role() == Role.CATALOG))
      throw ErrorCode.UNKNOWN_SERVER
          .exception("'%s' has no catalog node".formatted(host))
          .attempted(attempted)
          .next("backstay catalog status");
  }

  /**
   * Refuses a change that would leave two nodes, or that the remaining nodes could not complete.
   */
  private void requireMajority(List<ServerRecord> staying, String attempted)
      throws BackstayException, IOException, InterruptedException {
    if (staying.size() == 2)
      throw ErrorCode.WRONG_STATE
          .exception("only 2 nodes would remain; losing either would stop the catalog")
          .attempted(attempted)
          .next(
              "first add a node on another host: backstay catalog add HOST; or go back to one node by naming both other hosts");
    CatalogStatus status = status();
    List<String> unreachable =
        staying.stream()
            .map(ServerRecord::name)
            .filter(node -> !status.isNodeReachable(node))
            .toList();
    if (staying.size() - unreachable.size() >= Math.min(staying.size(), CatalogNodeList.VOTERS))
      return;
    throw ErrorCode.WRONG_STATE
        .exception("too few of the remaining nodes answer")
        .attempted(attempted)
        .found("no answer from " + String.join(", ", unreachable))
        .next("start them, or name their hosts too");
  }

  private CatalogStatus status() throws IOException, InterruptedException {
    return local.client(group).catalog().status();
  }

  private interface Condition {
    boolean isMet() throws BackstayException, IOException, InterruptedException;
  }

  /** The catalog may be without a leader for a moment meanwhile. */
  private void await(Duration limit, String attempted, String otherwise, Condition condition)
      throws BackstayException, IOException, InterruptedException {
    long startedAt = env.nanoTime();
    for (long reminders = 1; ; env.sleep(POLL_INTERVAL)) {
      try {
        if (condition.isMet()) return;
      } catch (UnreachableException e) {
        // Try again.
      }
      long waited = env.nanoTime() - startedAt;
      if (waited > limit.toNanos())
        throw ErrorCode.UNREACHABLE
            .exception("the change is not complete after %d minutes".formatted(limit.toMinutes()))
            .attempted(attempted)
            .found(otherwise)
            .next("check 'backstay catalog status', then repeat the command");
      if (waited > reminders * REMIND_INTERVAL.toNanos()) {
        onProgress.accept(otherwise);
        reminders++;
      }
    }
  }
}
