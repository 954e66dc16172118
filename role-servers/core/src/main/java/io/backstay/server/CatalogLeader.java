package io.backstay.server;

import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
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
 * Sends commands to the catalog's leader, so that no caller has to choose a node (rule C3).
 *
 * <p><b>One node.</b> The last known address is tried first. If the host is lost, another host
 * takes over on the same port (rule N8). If its address changes, the catalog connects from the new
 * one (rule N6).
 *
 * <p><b>Several nodes.</b> A node that does not lead names the one that does. A frozen host does
 * not even refuse a connection, so the next node is also asked after a second of silence. That is
 * safe, because at most one node can commit anything. The search lasts as long as some node expects
 * a leader.
 */
final class CatalogLeader {

  private static final Logger LOG = LoggerFactory.getLogger(CatalogLeader.class);
  private static final Duration NEXT_AFTER = Duration.ofSeconds(1);

  /** The pause before a node that is not the leader is asked again. */
  private static final Duration AGAIN_AFTER = Duration.ofMillis(100);

  /** How long a silent node is waited for once the others have said that they have no leader. */
  private static final Duration SILENCE_MAX = Duration.ofSeconds(2);

  private static final Duration SEARCH_MAX = Duration.ofSeconds(10);

  /**
   * A recovery begins on the first host. A compromised leader would never refer anyone to it, so it
   * is asked first this often (rule C17).
   */
  private static final Duration ASK_FIRST_EVERY = Duration.ofSeconds(30);

  private final GroupDialer dialer;
  private final LinePool lines;
  private final Supplier<Membership> group;
  private final Time time;
  private volatile String current;
  private volatile long firstAskedNanos;

  /** The name of the single node that last answered. */
  private volatile Optional<String> name = Optional.empty();

  /** The host from which a catalog node last connected. */
  private volatile Optional<String> caller = Optional.empty();

  CatalogLeader(
      String configured,
      GroupDialer dialer,
      LinePool lines,
      Supplier<Membership> group,
      Time time) {
    this.current = configured;
    this.dialer = dialer;
    this.lines = lines;
    this.group = group;
    this.time = time;
    this.firstAskedNanos = time.nanos();
  }

  /** The address at which the catalog last answered. */
  String address() {
    return current;
  }

  Optional<String> name() {
    return name;
  }

  void calledFrom(String host) {
    caller = Optional.of(host);
  }

  /**
   * @param limit how long one node may take to reply
   * @throws UnreachableException if no leader answers; the command may still take effect
   */
  Reply ask(Command command, Duration limit)
      throws RefusedException, UnreachableException, InterruptedException {
    Membership known = group.get();
    List<String> nodes = known.nodes().stream().map(ServerRecord::address).toList();
    if (known.isReplicated()) return new Search(command, limit, known, nodes).run();
    Reply reply =
        lines.ask("the catalog at " + current, () -> named(openAny(known)), command, limit);
    // The copy may predate the other nodes.
    return reply instanceof Reply.NotLeader hint
        ? new Search(command, limit, known, hint.nodes()).run()
        : reply;
  }

  private Channel named(Channel channel) {
    name = Optional.of(channel.peer().name());
    return channel;
  }

  private Channel openAny(Membership known)
      throws RefusedException, UnreachableException, InterruptedException {
    try {
      return dialer.openCatalog(current);
    } catch (UnreachableException unreachable) {
      for (String other : others(known, current)) {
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
  private List<String> others(Membership known, String address) {
    String port = address.substring(address.lastIndexOf(':'));
    Stream<String> hosts =
        Stream.concat(
            caller.stream(),
            known.servers().stream()
                .map(server -> server.address().substring(0, server.address().lastIndexOf(':'))));
    return Stream.concat(
            known.nodes().stream().map(ServerRecord::address), hosts.map(host -> host + port))
        .distinct()
        .filter(other -> !ServerRecord.hostOf(other).equals(ServerRecord.hostOf(address)))
        .toList();
  }

  private sealed interface Outcome {
    record Answered(Reply reply) implements Outcome {}

    record Failed(String reason) implements Outcome {}

    record Rejected(RefusedException refusal) implements Outcome {}
  }

  /** One request to one node. */
  private static final class Attempt {
    private final long begunNanos;

    /** The node's answer to the request before this one. */
    private final Optional<Reply.NotLeader> earlier;

    private volatile Optional<Outcome> outcome = Optional.empty();

    Attempt(long begunNanos, Optional<Reply.NotLeader> earlier) {
      this.begunNanos = begunNanos;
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
    Optional<Reply.NotLeader> hint() {
      if (isPending()) return earlier;
      return reply().filter(Reply.NotLeader.class::isInstance).map(Reply.NotLeader.class::cast);
    }
  }

  private final class Search {
    private final Command command;
    private final Duration limit;
    private final Membership known;
    private final Set<String> addresses = new LinkedHashSet<>();
    private final Map<String, Attempt> attempts = new LinkedHashMap<>();
    private final Gate answered = time.gate();
    private final long begunNanos = time.nanos();

    Search(Command command, Duration limit, Membership known, List<String> nodes) {
      this.command = command;
      this.limit = limit;
      this.known = known;
      if (command instanceof Command.ReadCatalog && isOlder(firstAskedNanos, ASK_FIRST_EVERY)) {
        firstAskedNanos = begunNanos;
        known.first().ifPresent(first -> addresses.add(first.address()));
      }
      // An address that is no longer a node's must not delay every request.
      if (nodes.contains(current) || nodes.isEmpty()) addresses.add(current);
      addresses.addAll(nodes);
    }

    Reply run() throws RefusedException, UnreachableException, InterruptedException {
      while (true) {
        for (Map.Entry<String, Attempt> attempt : attempts.entrySet()) {
          Optional<Reply> reply = attempt.getValue().reply();
          if (reply.isEmpty() || !isFinal(reply.get())) continue;
          current = attempt.getKey();
          return reply.get();
        }
        hints().forEach(hint -> addresses.addAll(hint.nodes()));
        if (hints().isEmpty() && attempts.keySet().containsAll(addresses)) addSuccessors();
        if (isOlder(begunNanos, SEARCH_MAX) || isHopeless()) return giveUp();
        due().forEach(this::begin);
        answered.await(AGAIN_AFTER);
      }
    }

    /** If all nodes are lost, another host takes over on the first node's port (rule N8). */
    private void addSuccessors() {
      addresses.add(current);
      known.first().ifPresent(first -> addresses.addAll(others(known, first.address())));
    }

    /** A node in another history may be one that was lost and has returned (rule C15). */
    private static boolean isFinal(Reply reply) {
      return !(reply instanceof Reply.NotLeader) && !LinePool.isLast(reply);
    }

    private List<Reply.NotLeader> hints() {
      return attempts.values().stream().flatMap(attempt -> attempt.hint().stream()).toList();
    }

    private boolean isLeaderExpected() {
      return hints().stream().anyMatch(hint -> hint.leader().isPresent() || hint.isElecting());
    }

    private boolean isHopeless() {
      if (isLeaderExpected() || !attempts.keySet().containsAll(addresses)) return false;
      return attempts.values().stream()
          .noneMatch(one ->
              one.isPending() && (hints().isEmpty() || !isOlder(one.begunNanos, SILENCE_MAX)));
    }

    /** The nodes to ask now. */
    private List<String> due() {
      boolean isWaiting =
          attempts.values().stream()
              .anyMatch(one -> one.isPending() && !isOlder(one.begunNanos, NEXT_AFTER));
      Stream<String> named = hints().stream().flatMap(hint -> hint.leader().stream());
      Stream<String> next =
          Stream.concat(named, addresses.stream())
              .filter(one -> !attempts.containsKey(one))
              .limit(isWaiting ? 0 : 1);
      Stream<String> again =
          attempts.keySet().stream()
              .filter(one -> isLeaderExpected() && !attempts.get(one).isPending())
              .filter(one -> isOlder(attempts.get(one).begunNanos, AGAIN_AFTER))
              // An answer may have arrived since the last look.
              .filter(one -> attempts.get(one).reply().filter(Search::isFinal).isEmpty());
      return Stream.concat(next, again).toList();
    }

    private void begin(String address) {
      Attempt attempt =
          new Attempt(
              time.nanos(), Optional.ofNullable(attempts.get(address)).flatMap(Attempt::hint));
      attempts.put(address, attempt);
      time.fork(
          "ask the catalog at " + address,
          () -> {
            attempt.outcome = Optional.of(askAt(address));
            answered.open();
          });
    }

    private Outcome askAt(String address) {
      try {
        return new Outcome.Answered(
            lines.ask(
                "the catalog at " + address, () -> dialer.openCatalog(address), command, limit));
      } catch (RefusedException e) {
        return new Outcome.Rejected(e);
      } catch (UnreachableException e) {
        return new Outcome.Failed(UnreachableException.reasonOf(e));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return new Outcome.Failed("interrupted");
      }
    }

    private Reply giveUp() throws RefusedException, UnreachableException {
      List<String> reasons = new ArrayList<>();
      for (Map.Entry<String, Attempt> attempt : attempts.entrySet()) {
        Optional<Reply> reply =
            attempt.getValue().reply().filter(one -> !(one instanceof Reply.NotLeader));
        if (reply.isPresent()) return reply.get();
        Outcome outcome = attempt.getValue().outcome.orElse(null);
        if (outcome instanceof Outcome.Rejected(RefusedException refusal) && hints().isEmpty())
          throw refusal;
        String reason =
            switch (outcome) {
              case Outcome.Failed failed -> failed.reason();
              case Outcome.Rejected rejected -> rejected.refusal().refusal().message();
              case Outcome.Answered _ -> "not the leader";
              case null -> attempt.getValue().hint().isPresent() ? "not the leader" : "no answer";
            };
        reasons.add(attempt.getKey() + ": " + reason);
      }
      throw new UnreachableException(
          "no leader of the catalog answers (%s)".formatted(String.join("; ", reasons)), null);
    }

    private boolean isOlder(long nanos, Duration age) {
      return time.nanos() - nanos >= age.toNanos();
    }
  }
}
