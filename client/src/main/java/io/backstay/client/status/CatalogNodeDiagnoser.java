package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Membership;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds the problems of a catalog with several nodes, and what the loss of one host would stop. A
 * node that does not answer is reported with the other servers of its host.
 *
 * @param info the answers of the nodes, by name
 */
record CatalogNodeDiagnoser(
    Membership group,
    CatalogStatus status,
    Map<String, CatalogNodeInfo> info,
    StatusReport report) {

  /** Catching up takes seconds, even with a snapshot. */
  private static final Duration BEHIND_MAX = Duration.ofMinutes(1);

  private static final Subject CATALOG = Subject.server("catalog");

  List<Problem> diagnose() {
    List<Problem> all = new ArrayList<>();
    if (status.hasMultipleVoters() && status.leader().isEmpty())
      all.add(checkLeaderReachable().orElseGet(this::noLeader));
    if (status.hasMultipleVoters()) {
      status.nodes().forEach(node -> checkLag(node).ifPresent(all::add));
      all.addAll(checkDivergence());
      all.addAll(checkClocks());
      checkFirstHost().ifPresent(all::add);
      checkVotersColocated().or(this::checkVoterCount).ifPresent(all::add);
      all.addAll(silentHosts());
      checkKeysColocated().ifPresent(all::add);
    } else if (status.nodes().size() > 1) all.add(unfinished());
    return all;
  }

  /** The catalog works, so a recovery would only do harm. */
  private Optional<Problem> checkLeaderReachable() {
    List<String> followed =
        info.values().stream()
            .filter(node -> node.state() == CatalogNodeInfo.State.FOLLOWER)
            .flatMap(node -> node.leader().stream())
            .toList();
    return status.nodes().stream()
        .filter(
            node -> node.state() == CatalogStatus.NodeHealth.DOWN && followed.contains(node.name()))
        .findFirst()
        .map(leader ->
            new Problem(
                Kind.CATALOG_UNREACHABLE,
                CATALOG,
                "another node follows the leader %s, but this host cannot reach it"
                    .formatted(leader.name()),
                Remedy.manual("check the connection from this host to " + leader.host())));
  }

  private Optional<Problem> checkVoterCount() {
    long voting = status.nodes().stream().filter(node -> node.role().isVoter()).count();
    if (status.leader().isEmpty() || voting >= status.voters()) return Optional.empty();
    return Optional.of(
        new Problem(
            Kind.VOTERS_NOT_SPREAD,
            CATALOG,
            "the catalog has only %d of its %d voters, so the loss of one would stop it"
                .formatted(voting, status.voters()),
            Remedy.manual(
                "wait for the other nodes to catch up; to see their progress: backstay catalog status")));
  }

  private Problem noLeader() {
    List<String> unreachable =
        status.nodes().stream()
            .filter(
                node -> node.role().isVoter() && node.state() != CatalogStatus.NodeHealth.ELECTING)
            .map(CatalogStatus.Node::host)
            .toList();
    List<String> silent =
        status.nodes().stream()
            .filter(node -> node.state() == CatalogStatus.NodeHealth.DOWN)
            .map(CatalogStatus.Node::host)
            .toList();
    String recover =
        (silent.contains(status.firstHost())
                ? "on a surviving host, run 'backstay kit restore', then"
                : "on %s, run".formatted(status.firstHost()))
            + " 'backstay catalog recover%s'"
                .formatted(silent.isEmpty() ? "" : " --lost " + String.join(",", silent));
    return new Problem(
        Kind.CATALOG_UNREACHABLE,
        CATALOG,
        "the catalog has no leader, so nothing can be changed and no backup run starts. Continuous backup and restores still work. It needs two of its three voters%s"
            .formatted(
                unreachable.isEmpty()
                    ? ", and they cannot reach each other"
                    : "; those on %s are unavailable".formatted(String.join(", ", unreachable))),
        Remedy.manual(
            "check this host's own network, then start or reconnect the hosts. If they are permanently lost: "
                + recover));
  }

  private Optional<Problem> checkLag(CatalogStatus.Node node) {
    boolean isLate =
        node.since().filter(since -> since.plus(BEHIND_MAX).isBefore(report.time())).isPresent();
    if (node.state() == CatalogStatus.NodeHealth.DOWN
        || node.state() != CatalogStatus.NodeHealth.DAMAGED && !isLate) return Optional.empty();
    String found =
        node.error().map("cannot use its log: "::concat).orElse("lacks committed changes");
    return Optional.of(
        new Problem(
            Kind.NODE_BEHIND,
            Subject.server(node.name()),
            node.since(),
            List.of("%s %s".formatted(node.name(), found)),
            Remedy.manual(
                "check the disk and the network of %s. The leader then resynchronizes the node automatically"
                    .formatted(node.host())),
            List.of(),
            List.of()));
  }

  /** Nodes that have applied the same changes must have the same state. */
  private List<Problem> checkDivergence() {
    Optional<CatalogNodeInfo.Details> leader = status.leader().flatMap(this::details);
    if (leader.isEmpty()) return List.of();
    Map<String, String> hashes = new TreeMap<>();
    for (String node : info.keySet())
      details(node)
          .filter(own -> own.appliedVersion().equals(leader.get().appliedVersion()))
          .ifPresent(own -> hashes.put(node, own.stateHash()));
    // The majority is presumed to be right. Without one, the leader is.
    String right =
        hashes.values().stream()
            .filter(hash -> 2 * Collections.frequency(hashes.values(), hash) > hashes.size())
            .findFirst()
            .orElse(leader.get().stateHash());
    return status.nodes().stream()
        .filter(node -> !hashes.getOrDefault(node.name(), right).equals(right))
        .map(node ->
            new Problem(
                Kind.NODE_DIVERGED,
                Subject.server(node.name()),
                "the state of %s at %s differs from that of the other nodes"
                    .formatted(node.name(), leader.get().appliedVersion().orElseThrow()),
                Remedy.manual(
                    "on %s, run 'backstay down', move servers/%s/catalog elsewhere, and run 'backstay up'"
                        .formatted(node.host(), node.name()))))
        .toList();
  }

  private Optional<CatalogNodeInfo.Details> details(String node) {
    return Optional.ofNullable(info.get(node)).flatMap(CatalogNodeInfo::details);
  }

  private List<Problem> checkClocks() {
    Map<String, Duration> offsets = new TreeMap<>();
    info.forEach((node, own) -> offsets.put(node, Duration.between(Instant.EPOCH, own.clock())));
    return status.nodes().stream()
        .filter(node -> CatalogNodeInfo.isClockSkewed(node.name(), offsets))
        .map(node ->
            new Problem(
                Kind.CLOCK_SKEWED,
                Subject.server(node.name()),
                "the clock of %s differs by more than 5 minutes from those of the other nodes, so that host can neither lead nor run Temporal"
                    .formatted(node.host()),
                Remedy.manual("correct the clock of " + node.host())))
        .toList();
  }

  /** Certificates are renewed with half a year left, so there is no hurry. */
  private Optional<Problem> checkFirstHost() {
    boolean replies =
        report.servers().stream()
            .anyMatch(server ->
                server.host().equals(status.firstHost())
                    && server.state() == StatusReport.ProcessState.UP);
    Optional<Long> days =
        report.servers().stream()
            .filter(server -> server.state() == StatusReport.ProcessState.UP)
            .flatMap(server -> server.certificateDaysLeft().stream())
            .min(Long::compare);
    if (replies || days.isEmpty() || status.leader().isEmpty()) return Optional.empty();
    LocalDate day =
        LocalDate.ofInstant(report.time().plus(Duration.ofDays(days.get())), ZoneOffset.UTC);
    return Optional.of(
        new Problem(
            Kind.FIRST_HOST_UNREACHABLE,
            CATALOG,
            "host %s has the group's keys, so no certificate is renewed and no host can join while it is unreachable. The first certificate expires on %s"
                .formatted(status.firstHost(), day),
            Remedy.manual(
                "if %s is permanently lost, run 'backstay kit restore' on another host with a node before that day"
                    .formatted(status.firstHost()))));
  }

  /** Two voters in one place: the loss of that place is the loss of the majority. */
  private Optional<Problem> checkVotersColocated() {
    List<ServerRecord> voters =
        status.nodes().stream()
            .filter(node -> node.role().isVoter())
            .flatMap(node -> group.findServer(node.name()).stream())
            .toList();
    Function<ServerRecord, Stream<String>> places =
        node ->
            Stream.concat(
                Stream.of("host " + node.addressHost()),
                node
                    .labelValue("rack")
                    .map(rack ->
                        "rack "
                            + node.labelValue("datacenter").map(site -> site + "/").orElse("")
                            + rack)
                    .stream());
    return voters.stream()
        .flatMap(places)
        .collect(Collectors.groupingBy(place -> place, TreeMap::new, Collectors.counting()))
        .entrySet()
        .stream()
        .filter(place -> place.getValue() > 1)
        .findFirst()
        .map(place ->
            new Problem(
                Kind.VOTERS_NOT_SPREAD,
                CATALOG,
                "%d of the catalog's voters are in %s. Its loss would stop all changes, schedules and backup runs"
                    .formatted(place.getValue(), place.getKey()),
                Remedy.manual(
                    "add a node elsewhere with 'backstay catalog add HOST', then remove one of these with 'backstay catalog remove HOST'")));
  }

  private List<Problem> silentHosts() {
    return status.nodes().stream()
        .filter(node -> details(node.name()).filter(own -> !own.notifies()).isPresent())
        .map(node ->
            new Problem(
                Kind.NOTIFY_MISSING,
                Subject.server(node.name()),
                "host %s has no recipient for notifications. While it is the active host, nobody is told of a problem"
                    .formatted(node.host()),
                Remedy.manual("on %s, run: backstay notify set --help".formatted(node.host()))))
        .toList();
  }

  private Optional<Problem> checkKeysColocated() {
    List<CatalogNodeInfo.Details> all =
        info.keySet().stream().flatMap(node -> details(node).stream()).toList();
    if (all.isEmpty() || all.stream().anyMatch(own -> own.operators() > 1)) return Optional.empty();
    return Optional.of(
        new Problem(
            Kind.KEYS_NOT_SPREAD,
            CATALOG,
            "only %s has an operator's key. Without that host, schedules continue, but nobody can start a run"
                .formatted(status.firstHost()),
            Remedy.manual(
                "on %s, create a key for another host: backstay group operator add NAME --to DIRECTORY"
                    .formatted(status.firstHost()))));
  }

  private Problem unfinished() {
    String hosts =
        status.nodes().stream()
            .map(CatalogStatus.Node::host)
            .filter(host -> !host.equals(status.firstHost()))
            .collect(Collectors.joining(" "));
    return new Problem(
        Kind.VOTERS_NOT_SPREAD,
        CATALOG,
        "'catalog add' was interrupted, so the catalog still depends on " + status.firstHost(),
        Remedy.manual(
            "on %s, repeat 'backstay catalog add', or undo it: backstay catalog remove %s"
                .formatted(status.firstHost(), hosts)));
  }
}
