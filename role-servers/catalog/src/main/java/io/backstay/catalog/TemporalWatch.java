package io.backstay.catalog;

import io.backstay.model.ActiveHost;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Decides, on the leader, when another host becomes the active one (rule C12). The decision does
 * not depend on who leads, so elections alone never discard Temporal's database. For one thread.
 */
final class TemporalWatch {

  static final Duration OUTAGE_MAX = Duration.ofSeconds(30);

  /** After a move, the new host needs time to start Temporal and its worker. */
  private static final Duration START_MAX = Duration.ofSeconds(90);

  private static final Duration ANSWER_MAX = Duration.ofSeconds(5);

  private final NodeWatch peers;
  private final Time time;

  /** The term and the generation for which {@link #dueNanos} was set. */
  private long term = -1;

  private long generation = -1;
  private long dueNanos;

  TemporalWatch(NodeWatch peers, Time time) {
    this.peers = peers;
    this.time = time;
  }

  /**
   * Asks the workers whether Temporal serves them.
   *
   * @param candidates the nodes that answer
   * @return the next active host, if it is time to move
   */
  Optional<ActiveHost> look(Membership group, long currentTerm, Set<String> candidates)
      throws InterruptedException {
    if (group.active().isEmpty()) return Optional.empty();
    ActiveHost active = group.active().get();
    if (currentTerm != term) dueNanos = time.nanos() + OUTAGE_MAX.toNanos();
    else if (active.generation() != generation) dueNanos = time.nanos() + START_MAX.toNanos();
    term = currentTerm;
    generation = active.generation();

    Map<ServerRecord, Reply.WorkerFacts> workers = askWorkers(group);
    boolean serves =
        active.external().isPresent()
            ? candidates.contains(active.node())
            : workers.values().stream()
                .anyMatch(
                    facts -> !facts.isCutOff() && facts.generation().orElse(0L) == generation);
    Set<String> fullHosts = new HashSet<>();
    workers.forEach((worker, facts) -> {
      if (facts.isDiskFull()) fullHosts.add(worker.node());
    });
    // On a full disk, Temporal still answers, but cannot start or continue any run.
    boolean isFull =
        active.external().isEmpty()
            && group.activeNode().filter(node -> fullHosts.contains(node.node())).isPresent();
    if (serves && !isFull && isFit(active.node())) dueNanos = time.nanos() + OUTAGE_MAX.toNanos();
    if (time.nanos() - dueNanos < 0) return Optional.empty();

    // A move helps only if the new host has a worker. Taking the nodes in turn gets past a host on
    // which Temporal cannot start.
    return group.nodes().stream()
        .filter(node -> !node.name().equals(active.node()) && candidates.contains(node.name()))
        .filter(node -> isFit(node.name()) && !fullHosts.contains(node.node()))
        .filter(
            node -> workers.keySet().stream().anyMatch(worker -> worker.node().equals(node.node())))
        .map(ServerRecord::name)
        .min(
            Comparator.comparing((String name) -> name.compareTo(active.node()) < 0)
                .thenComparing(Comparator.naturalOrder()))
        .map(active::movedTo);
  }

  /**
   * Whether the node's host may run Temporal. It must be able to connect to other hosts, or its
   * worker would take tasks from the local Temporal server that it cannot carry out.
   */
  private boolean isFit(String node) {
    return !peers.isClockWrong(node) && !peers.cannotConnect(node);
  }

  private Map<ServerRecord, Reply.WorkerFacts> askWorkers(Membership group)
      throws InterruptedException {
    Map<ServerRecord, Reply.WorkerFacts> answers = new ConcurrentHashMap<>();
    List<Runnable> questions =
        group.servers().stream()
            .filter(server -> server.role() == Role.WORKER)
            .<Runnable>map(
                worker -> () -> ask(worker).ifPresent(facts -> answers.put(worker, facts)))
            .toList();
    time.forkAll("ask the workers", questions).await(ANSWER_MAX);
    return Map.copyOf(answers);
  }

  private Optional<Reply.WorkerFacts> ask(ServerRecord worker) {
    try {
      return peers.ask(worker.name(), new Command.DescribeWorker(), ANSWER_MAX)
              instanceof Reply.WorkerFacts facts
          ? Optional.of(facts)
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }
}
