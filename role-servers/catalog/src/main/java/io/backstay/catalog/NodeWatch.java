package io.backstay.catalog;

import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.NodeFacts;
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
final class NodeWatch {

  /** A node counts as unreachable if it has not answered for this long. */
  private static final Duration FRESH = Duration.ofSeconds(5);

  private static final int UNANSWERED_MAX = 4;

  private final String self;
  private final NodeSite site;
  private final Time time;
  private final Map<String, Heard> heard = new ConcurrentHashMap<>();
  private final Map<String, Instant> behindSince = new ConcurrentHashMap<>();
  private final Set<String> asking = ConcurrentHashMap.newKeySet();
  private final Map<String, Semaphore> unanswered = new ConcurrentHashMap<>();
  private final long begunNanos;
  private final Map<String, Long> askedNanos = new ConcurrentHashMap<>();

  /**
   * @param offset how far the node's clock is ahead of ours
   */
  private record Heard(NodeFacts facts, long nanos, Instant at, Duration offset) {}

  NodeWatch(String self, NodeSite site, Time time) {
    this.self = self;
    this.site = site;
    this.time = time;
    this.begunNanos = time.nanos();
  }

  Reply ask(String server, Command command, Duration limit)
      throws IOException, InterruptedException {
    ServerRecord record =
        site.membership()
            .server(server)
            .orElseThrow(() -> new UnreachableException("the group has no server " + server, null));
    try {
      return site.ask(record, command, limit);
    } catch (RefusedException e) {
      return new Reply.Refused(e.refusal());
    }
  }

  /** Asks a node now; empty if it does not answer. */
  Optional<NodeFacts> describe(String node) {
    try {
      long sentNanos = time.nanos();
      if (!(ask(node, new Command.DescribeNode(false), FRESH) instanceof NodeFacts facts))
        return Optional.empty();
      if (!facts.id().map(NodeFacts::nameOf).orElse(node).equals(node)) return Optional.empty();
      // An answer that was delayed, for example while this host was frozen, is not fresh.
      heard.put(
          node,
          new Heard(facts, sentNanos, time.now(), Duration.between(time.now(), facts.clock())));
      return Optional.of(facts);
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
  void describeSoon(String node, Consumer<NodeFacts> then) {
    Semaphore room = unanswered.computeIfAbsent(node, _ -> new Semaphore(UNANSWERED_MAX));
    if (!room.tryAcquire()) return;
    time.fork(
        "ask " + node,
        () -> {
          try {
            describe(node).ifPresent(then);
          } finally {
            room.release();
          }
        });
  }

  /**
   * Starts a round of questions, and does not wait for the answers.
   *
   * @param commitIndex this node's; others are behind if their logs end before it
   */
  void look(long commitIndex) {
    for (String node : others()) {
      if (!asking.add(node)) continue;
      time.fork(
          "ask " + node,
          () -> {
            try {
              Optional<NodeFacts> facts =
                  describe(node).or(() -> Optional.ofNullable(heard.get(node)).map(Heard::facts));
              if (facts.filter(known -> known.lastIndex() >= commitIndex).isPresent())
                behindSince.remove(node);
              else behindSince.putIfAbsent(node, time.now());
            } finally {
              asking.remove(node);
            }
          });
    }
  }

  private List<String> others() {
    return site.membership().nodes().stream()
        .map(ServerRecord::name)
        .filter(name -> !name.equals(self))
        .toList();
  }

  private Optional<Heard> fresh(String node) {
    return Optional.ofNullable(heard.get(node))
        .filter(last -> time.nanos() - last.nanos() < FRESH.toNanos());
  }

  /** The facts of the other nodes that answer, by name. */
  Map<String, NodeFacts> answering() {
    Map<String, NodeFacts> facts = new TreeMap<>();
    for (String node : others()) fresh(node).ifPresent(last -> facts.put(node, last.facts()));
    return facts;
  }

  /** The time since the node last answered, or since this process started. */
  Duration silence(String node) {
    if (node.equals(self)) return Duration.ZERO;
    return Duration.ofNanos(
        time.nanos() - Optional.ofNullable(heard.get(node)).map(Heard::nanos).orElse(begunNanos));
  }

  /** Notes that another node has reached this one. */
  void noteAsked(String by) {
    askedNanos.put(by, time.nanos());
  }

  private boolean hasAsked(String node) {
    return time.nanos() - askedNanos.getOrDefault(node, begunNanos) <= FRESH.toNanos();
  }

  /** Whether this node could win an election, but would serve nobody. */
  boolean isUnfitToLead() {
    return isOwnClockWrong() || isUnreachable();
  }

  /** Whether this node reaches others, but none of them reaches it, as behind a firewall. */
  private boolean isUnreachable() {
    return others().stream().noneMatch(this::hasAsked) && !answering().isEmpty();
  }

  /** Whether that node answers this one, but does not reach it. */
  boolean cannotConnect(String node) {
    return fresh(node).isPresent() && !hasAsked(node);
  }

  boolean isOwnClockWrong() {
    return isClockWrong(self);
  }

  /** See {@link NodeFacts#isClockWrong}. False if that cannot be told. */
  boolean isClockWrong(String node) {
    Map<String, Duration> offsets = new TreeMap<>(Map.of(self, Duration.ZERO));
    for (String other : others()) fresh(other).ifPresent(last -> offsets.put(other, last.offset()));
    return NodeFacts.isClockWrong(node, offsets);
  }

  List<NodeFacts.Seen> seen() {
    return others().stream()
        .map(node ->
            new NodeFacts.Seen(
                node,
                Optional.ofNullable(heard.get(node)).map(Heard::at),
                Optional.ofNullable(behindSince.get(node))))
        .toList();
  }
}
