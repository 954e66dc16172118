package io.backstay.catalog;

import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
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
 * Decides, on the leader, when another host becomes the active one. The decision does not depend on
 * who leads, so elections alone never discard Temporal's database. For one thread.
 */
final class TemporalFailover {

  static final Duration OUTAGE_MAX = Duration.ofSeconds(30);

  /** After a move, the new host needs time to start Temporal and its worker. */
  private static final Duration START_MAX = Duration.ofSeconds(90);

  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(5);

  private final PeerMonitor peers;
  private final Env env;

  /** The term and the generation for which {@link #dueNanos} was set. */
  private long term = -1;

  private long generation = -1;
  private long dueNanos;

  TemporalFailover(PeerMonitor peers, Env env) {
    this.peers = peers;
    this.env = env;
  }

  /**
   * Asks the workers whether Temporal serves them.
   *
   * @param candidates the nodes that answer
   * @return the next active host, if it is time to move
   */
  Optional<ActiveTemporalHost> pollForNewHost(
      Membership group, long currentTerm, Set<String> candidates) throws InterruptedException {
    if (group.active().isEmpty()) return Optional.empty();
    ActiveTemporalHost active = group.active().get();
    if (currentTerm != term) dueNanos = env.nanoTime() + OUTAGE_MAX.toNanos();
    else if (active.generation() != generation) dueNanos = env.nanoTime() + START_MAX.toNanos();
    term = currentTerm;
    generation = active.generation();

    Map<ServerRecord, Reply.WorkerInfo> workers = queryWorkers(group);
    boolean serves =
        active.external().isPresent()
            ? candidates.contains(active.node())
            : workers.values().stream()
                .anyMatch(info -> !info.isCutOff() && info.generation().orElse(0L) == generation);
    Set<String> fullHosts = new HashSet<>();
    workers.forEach((worker, info) -> {
      if (info.isDiskFull()) fullHosts.add(worker.host());
    });
    // On a full disk, Temporal still answers, but cannot start or continue any run.
    boolean isFull =
        active.external().isEmpty()
            && group
                .catalogNodeOnActiveHost()
                .filter(node -> fullHosts.contains(node.host()))
                .isPresent();
    if (serves && !isFull && isEligible(active.node()))
      dueNanos = env.nanoTime() + OUTAGE_MAX.toNanos();
    if (env.nanoTime() - dueNanos < 0) return Optional.empty();

    // A move helps only if the new host has a worker. Taking the nodes in turn gets past a host on
    // which Temporal cannot start.
    return group.catalogNodes().stream()
        .filter(node -> !node.name().equals(active.node()) && candidates.contains(node.name()))
        .filter(node -> isEligible(node.name()) && !fullHosts.contains(node.host()))
        .filter(
            node -> workers.keySet().stream().anyMatch(worker -> worker.host().equals(node.host())))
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
  private boolean isEligible(String node) {
    return !peers.isClockWrong(node) && !peers.isOneWayReachable(node);
  }

  private Map<ServerRecord, Reply.WorkerInfo> queryWorkers(Membership group)
      throws InterruptedException {
    Map<ServerRecord, Reply.WorkerInfo> replies = new ConcurrentHashMap<>();
    List<Runnable> queries =
        group.servers().stream()
            .filter(server -> server.role() == Role.WORKER)
            .<Runnable>map(
                worker -> () -> query(worker).ifPresent(info -> replies.put(worker, info)))
            .toList();
    env.startVirtualThreads("ask the workers", queries).await(REPLY_TIMEOUT);
    return Map.copyOf(replies);
  }

  private Optional<Reply.WorkerInfo> query(ServerRecord worker) {
    try {
      return peers.call(worker.name(), new Command.DescribeWorker(), REPLY_TIMEOUT)
              instanceof Reply.WorkerInfo info
          ? Optional.of(info)
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }
}
