package io.backstay.catalog;

import io.backstay.model.BackstayException;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

/**
 * One node's view of the other nodes. It asks each of them for its facts every second. All
 * durations are measured on this node's monotonic clock. Thread-safe.
 */
final class PeerMonitor {

  /** A node counts as unreachable if it has not answered for this long. */
  private static final Duration FRESH = Duration.ofSeconds(5);

  private static final int UNANSWERED_MAX = 4;

  private final String self;
  private final NodeContext context;
  private final Env env;
  private final Map<String, PeerReply> replies = new ConcurrentHashMap<>();
  private final Map<String, Instant> behindSince = new ConcurrentHashMap<>();
  private final Set<String> querying = ConcurrentHashMap.newKeySet();
  private final Map<String, Semaphore> unanswered = new ConcurrentHashMap<>();
  private final long startNanos;
  private final Map<String, Long> contactNanos = new ConcurrentHashMap<>();

  /**
   * @param clockOffset how far the node's clock is ahead of ours
   */
  private record PeerReply(CatalogNodeInfo info, long nanos, Instant at, Duration clockOffset) {}

  PeerMonitor(String self, NodeContext context, Env env) {
    this.self = self;
    this.context = context;
    this.env = env;
    this.startNanos = env.nanoTime();
  }

  Reply call(String server, Command command, Duration timeout)
      throws IOException, InterruptedException {
    ServerRecord record =
        context
            .membership()
            .findServer(server)
            .orElseThrow(() -> new UnreachableException("the group has no server " + server, null));
    try {
      return context.callServer(record, command, timeout);
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    }
  }

  /** Asks a node now; empty if it does not answer. */
  Optional<CatalogNodeInfo> queryInfo(String node) {
    try {
      long sentNanos = env.nanoTime();
      if (!(call(node, new Command.DescribeCatalogNode(false), FRESH)
          instanceof CatalogNodeInfo info)) return Optional.empty();
      if (!info.id().map(CatalogNodeInfo::nodeNameOfRaftId).orElse(node).equals(node))
        return Optional.empty();
      // An answer that was delayed, for example while this host was frozen, is not fresh.
      replies.put(
          node,
          new PeerReply(info, sentNanos, env.now(), Duration.between(env.now(), info.clock())));
      return Optional.of(info);
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  /**
   * Asks a node on another thread, and passes on its answer. Does nothing if many such questions
   * are unanswered, so that a frozen node cannot tie up a connection for every read.
   */
  void queryInfoAsync(String node, Consumer<CatalogNodeInfo> callback) {
    Semaphore permits = unanswered.computeIfAbsent(node, _ -> new Semaphore(UNANSWERED_MAX));
    if (!permits.tryAcquire()) return;
    env.startVirtualThread(
        "ask " + node,
        () -> {
          try {
            queryInfo(node).ifPresent(callback);
          } finally {
            permits.release();
          }
        });
  }

  /**
   * Starts a round of questions, and does not wait for the answers.
   *
   * @param commitIndex this node's; others are behind if their logs end before it
   */
  void startPollRound(long commitIndex) {
    for (String node : peerNames()) {
      if (!querying.add(node)) continue;
      env.startVirtualThread(
          "ask " + node,
          () -> {
            try {
              Optional<CatalogNodeInfo> info =
                  queryInfo(node)
                      .or(() -> Optional.ofNullable(replies.get(node)).map(PeerReply::info));
              if (info.filter(known -> known.lastIndex() >= commitIndex).isPresent())
                behindSince.remove(node);
              else behindSince.putIfAbsent(node, env.now());
            } finally {
              querying.remove(node);
            }
          });
    }
  }

  private List<String> peerNames() {
    return context.membership().catalogNodes().stream()
        .map(ServerRecord::name)
        .filter(name -> !name.equals(self))
        .toList();
  }

  private Optional<PeerReply> freshReply(String node) {
    return Optional.ofNullable(replies.get(node))
        .filter(last -> env.nanoTime() - last.nanos() < FRESH.toNanos());
  }

  /** The facts of the other nodes that answer, by name. */
  Map<String, CatalogNodeInfo> reachablePeers() {
    Map<String, CatalogNodeInfo> info = new TreeMap<>();
    for (String node : peerNames()) freshReply(node).ifPresent(last -> info.put(node, last.info()));
    return info;
  }

  /** The time since the node last answered, or since this process started. */
  Duration timeSinceReply(String node) {
    if (node.equals(self)) return Duration.ZERO;
    return Duration.ofNanos(
        env.nanoTime()
            - Optional.ofNullable(replies.get(node)).map(PeerReply::nanos).orElse(startNanos));
  }

  /** Notes that another node has reached this one. */
  void recordContactFrom(String by) {
    contactNanos.put(by, env.nanoTime());
  }

  private boolean hasRecentContact(String node) {
    return env.nanoTime() - contactNanos.getOrDefault(node, startNanos) <= FRESH.toNanos();
  }

  /** Whether this node could win an election, but would serve nobody. */
  boolean isUnfitToLead() {
    return isOwnClockWrong() || isUnreachable();
  }

  /** Whether this node reaches others, but none of them reaches it, as behind a firewall. */
  private boolean isUnreachable() {
    return peerNames().stream().noneMatch(this::hasRecentContact) && !reachablePeers().isEmpty();
  }

  /** Whether that node answers this one, but does not reach it. */
  boolean isOneWayReachable(String node) {
    return freshReply(node).isPresent() && !hasRecentContact(node);
  }

  boolean isOwnClockWrong() {
    return isClockWrong(self);
  }

  /** See {@link CatalogNodeInfo#isClockSkewed}. False if that cannot be told. */
  boolean isClockWrong(String node) {
    Map<String, Duration> offsets = new TreeMap<>(Map.of(self, Duration.ZERO));
    for (String other : peerNames())
      freshReply(other).ifPresent(last -> offsets.put(other, last.clockOffset()));
    return CatalogNodeInfo.isClockSkewed(node, offsets);
  }

  List<CatalogNodeInfo.PeerState> peerStates() {
    return peerNames().stream()
        .map(node ->
            new CatalogNodeInfo.PeerState(
                node,
                Optional.ofNullable(replies.get(node)).map(PeerReply::at),
                Optional.ofNullable(behindSince.get(node))))
        .toList();
  }
}
