package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends commands to the catalog's leader, so that no caller has to choose a node.
 *
 * <p><b>One node.</b> The last known address is tried first. If the host is lost, another host
 * takes over on the same port. If its address changes, the catalog connects from the new one.
 *
 * <p><b>Several nodes.</b> A node that does not lead names the one that does. A frozen host does
 * not even refuse a connection, so the next node is also asked after a second of silence. That is
 * safe, because at most one node can commit anything. The search lasts as long as some node expects
 * a leader.
 */
final class CatalogLeaderClient {

  private static final Logger LOG = LoggerFactory.getLogger(CatalogLeaderClient.class);
  private static final Duration NEXT_NODE_DELAY = Duration.ofSeconds(1);

  /** The pause before a node that is not the leader is asked again. */
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  /** How long a silent node is waited for once the others have said that they have no leader. */
  private static final Duration SILENCE_MAX = Duration.ofSeconds(2);

  private static final Duration SEARCH_MAX = Duration.ofSeconds(10);

  /**
   * A recovery begins on the first host. A compromised leader would never refer anyone to it, so it
   * is asked first this often.
   */
  private static final Duration FIRST_NODE_INTERVAL = Duration.ofSeconds(30);

  private final GroupDialer dialer;
  private final ConnectionPool connections;
  private final Supplier<Membership> group;
  private final Env env;
  private volatile String current;
  private volatile long firstAskedNanos;

  /** The name of the single node that last answered. */
  private volatile Optional<String> singleNodeName = Optional.empty();

  /** The host from which a catalog node last connected. */
  private volatile Optional<String> caller = Optional.empty();

  CatalogLeaderClient(
      String configured,
      GroupDialer dialer,
      ConnectionPool connections,
      Supplier<Membership> group,
      Env env) {
    this.current = configured;
    this.dialer = dialer;
    this.connections = connections;
    this.group = group;
    this.env = env;
    this.firstAskedNanos = env.nanoTime();
  }

  /** The address at which the catalog last answered. */
  String address() {
    return current;
  }

  Optional<String> singleNodeName() {
    return singleNodeName;
  }

  void recordCatalogHost(String host) {
    caller = Optional.of(host);
  }

  /**
   * @param timeout how long one node may take to reply
   * @throws UnreachableException if no leader answers; the command may still take effect
   */
  Reply call(Command command, Duration timeout)
      throws BackstayException, UnreachableException, InterruptedException {
    Membership known = group.get();
    List<String> nodes = known.catalogNodes().stream().map(ServerRecord::address).toList();
    if (known.isCatalogReplicated()) return new LeaderSearch(command, timeout, known, nodes).run();
    Reply reply =
        connections.call(
            "the catalog at " + current, () -> recordName(openAny(known)), command, timeout);
    // The copy may predate the other nodes.
    return reply instanceof Reply.NotLeader hint
        ? new LeaderSearch(command, timeout, known, hint.nodes()).run()
        : reply;
  }

  private Channel recordName(Channel channel) {
    singleNodeName = Optional.of(channel.peer().name());
    return channel;
  }

  private Channel openAny(Membership known)
      throws BackstayException, UnreachableException, InterruptedException {
    try {
      return dialer.openCatalog(current);
    } catch (UnreachableException unreachable) {
      for (String other : otherAddresses(known, current)) {
        try {
          Channel channel = dialer.openCatalog(other);
          LOG.warn("the catalog is now at {} instead of {}", other, current);
          current = other;
          return channel;
        } catch (UnreachableException e) {
          LOG.debug("no catalog at {}: {}", other, e.getMessage());
        }
      }
      throw unreachable;
    }
  }

  /** Alternatives to an address: the nodes, and the same port on all other hosts. */
  private List<String> otherAddresses(Membership known, String address) {
    String port = address.substring(address.lastIndexOf(':'));
    Stream<String> hosts =
        Stream.concat(
            caller.stream(),
            known.servers().stream()
                .map(server -> server.address().substring(0, server.address().lastIndexOf(':'))));
    return Stream.concat(
            known.catalogNodes().stream().map(ServerRecord::address),
            hosts.map(host -> host + port))
        .distinct()
        .filter(
            other -> !ServerRecord.hostOfAddress(other).equals(ServerRecord.hostOfAddress(address)))
        .toList();
  }

  private sealed interface Outcome {
    record Answered(Reply reply) implements Outcome {}

    record Failed(String reason) implements Outcome {}

    record Rejected(BackstayException rejection) implements Outcome {}
  }

  /** One request to one node. */
  private static final class Attempt {
    private final long startNanos;

    /** The node's answer to the request before this one. */
    private final Optional<Reply.NotLeader> earlier;

    private volatile Optional<Outcome> outcome = Optional.empty();

    Attempt(long startNanos, Optional<Reply.NotLeader> earlier) {
      this.startNanos = startNanos;
      this.earlier = earlier;
    }

    Optional<Reply> reply() {
      return outcome.orElse(null) instanceof Outcome.Answered(Reply reply)
          ? Optional.of(reply)
          : Optional.empty();
    }

    boolean isPending() {
      return outcome.isEmpty();
    }

    /** The node's latest statement that it does not lead. */
    Optional<Reply.NotLeader> leaderHint() {
      if (isPending()) return earlier;
      return reply().filter(Reply.NotLeader.class::isInstance).map(Reply.NotLeader.class::cast);
    }
  }

  private final class LeaderSearch {
    private final Command command;
    private final Duration timeout;
    private final Membership known;
    private final Set<String> addresses = new LinkedHashSet<>();
    private final Map<String, Attempt> attempts = new LinkedHashMap<>();
    private final WakeSignal answered = env.newSignal();
    private final long startNanos = env.nanoTime();

    LeaderSearch(Command command, Duration timeout, Membership known, List<String> nodes) {
      this.command = command;
      this.timeout = timeout;
      this.known = known;
      if (command instanceof Command.ReadCatalog && isOlder(firstAskedNanos, FIRST_NODE_INTERVAL)) {
        firstAskedNanos = startNanos;
        known.catalogNodeOnFirstHost().ifPresent(first -> addresses.add(first.address()));
      }
      // An address that is no longer a node's must not delay every request.
      if (nodes.contains(current) || nodes.isEmpty()) addresses.add(current);
      addresses.addAll(nodes);
    }

    Reply run() throws BackstayException, UnreachableException, InterruptedException {
      while (true) {
        for (Map.Entry<String, Attempt> attempt : attempts.entrySet()) {
          Optional<Reply> reply = attempt.getValue().reply();
          if (reply.isEmpty() || !isFinal(reply.get())) continue;
          current = attempt.getKey();
          return reply.get();
        }
        hints().forEach(hint -> addresses.addAll(hint.nodes()));
        if (hints().isEmpty() && attempts.keySet().containsAll(addresses)) addSuccessors();
        if (isOlder(startNanos, SEARCH_MAX) || isHopeless()) return abort();
        dueAddresses().forEach(this::startAttempt);
        answered.await(RETRY_DELAY);
      }
    }

    /** If all nodes are lost, another host takes over on the first node's port. */
    private void addSuccessors() {
      addresses.add(current);
      known
          .catalogNodeOnFirstHost()
          .ifPresent(first -> addresses.addAll(otherAddresses(known, first.address())));
    }

    /** A node in another history may be one that was lost and has returned. */
    private static boolean isFinal(Reply reply) {
      return !(reply instanceof Reply.NotLeader) && !ConnectionPool.isClosingReply(reply);
    }

    private List<Reply.NotLeader> hints() {
      return attempts.values().stream().flatMap(attempt -> attempt.leaderHint().stream()).toList();
    }

    private boolean isLeaderExpected() {
      return hints().stream().anyMatch(hint -> hint.leader().isPresent() || hint.isElecting());
    }

    private boolean isHopeless() {
      if (isLeaderExpected() || !attempts.keySet().containsAll(addresses)) return false;
      return attempts.values().stream()
          .noneMatch(attempt ->
              attempt.isPending()
                  && (hints().isEmpty() || !isOlder(attempt.startNanos, SILENCE_MAX)));
    }

    /** The nodes to ask now. */
    private List<String> dueAddresses() {
      boolean isWaiting =
          attempts.values().stream()
              .anyMatch(
                  attempt -> attempt.isPending() && !isOlder(attempt.startNanos, NEXT_NODE_DELAY));
      Stream<String> named = hints().stream().flatMap(hint -> hint.leader().stream());
      Stream<String> next =
          Stream.concat(named, addresses.stream())
              .filter(address -> !attempts.containsKey(address))
              .limit(isWaiting ? 0 : 1);
      Stream<String> again =
          attempts.keySet().stream()
              .filter(address -> isLeaderExpected() && !attempts.get(address).isPending())
              .filter(address -> isOlder(attempts.get(address).startNanos, RETRY_DELAY))
              // An answer may have arrived since the last look.
              .filter(
                  address -> attempts.get(address).reply().filter(LeaderSearch::isFinal).isEmpty());
      return Stream.concat(next, again).toList();
    }

    private void startAttempt(String address) {
      Attempt attempt =
          new Attempt(
              env.nanoTime(),
              Optional.ofNullable(attempts.get(address)).flatMap(Attempt::leaderHint));
      attempts.put(address, attempt);
      env.startVirtualThread(
          "ask the catalog at " + address,
          () -> {
            attempt.outcome = Optional.of(callAt(address));
            answered.signal();
          });
    }

    private Outcome callAt(String address) {
      try {
        return new Outcome.Answered(
            connections.call(
                "the catalog at " + address, () -> dialer.openCatalog(address), command, timeout));
      } catch (BackstayException e) {
        return new Outcome.Rejected(e);
      } catch (UnreachableException e) {
        return new Outcome.Failed(UnreachableException.reasonOf(e));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return new Outcome.Failed("interrupted");
      }
    }

    private Reply abort() throws BackstayException, UnreachableException {
      List<String> reasons = new ArrayList<>();
      for (Map.Entry<String, Attempt> attempt : attempts.entrySet()) {
        Optional<Reply> reply =
            attempt.getValue().reply().filter(received -> !(received instanceof Reply.NotLeader));
        if (reply.isPresent()) return reply.get();
        Outcome outcome = attempt.getValue().outcome.orElse(null);
        if (outcome instanceof Outcome.Rejected(BackstayException rejection) && hints().isEmpty())
          throw rejection;
        String reason =
            switch (outcome) {
              case Outcome.Failed failed -> failed.reason();
              case Outcome.Rejected rejected -> rejected.rejection().error().message();
              case Outcome.Answered _ -> "not the leader";
              case null ->
                  attempt.getValue().leaderHint().isPresent() ? "not the leader" : "no answer";
            };
        reasons.add(attempt.getKey() + ": " + reason);
      }
      throw new UnreachableException(
          "no leader of the catalog answers (%s)".formatted(String.join("; ", reasons)), null);
    }

    private boolean isOlder(long nanos, Duration age) {
      return env.nanoTime() - nanos >= age.toNanos();
    }
  }
}
