package io.backstay.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks the heartbeats (signs of life) of servers on other hosts (rule N6). A cloned virtual
 * machine has the same keys as the original, but the original has continued to send heartbeats
 * since the clone was made. The server with the lower count is therefore the older copy.
 */
final class LivingServers {
  /** A server is considered stopped after this long without a heartbeat. */
  static final Duration SILENCE_MAX = SignsOfLife.EVERY.multipliedBy(5).dividedBy(2);

  /** How long 'doctor' keeps reporting a detected clone. */
  static final Duration SHOWN = Duration.ofDays(1);

  private record Newest(Command.SignOfLife sign, long nanos) {}

  private final Time time;
  private final Map<String, Newest> newest = new HashMap<>();

  /** When each server first sent a heartbeat with an outdated count. */
  private final Map<String, Long> doubts = new HashMap<>();

  private final Map<String, Reply.OlderCopy> copies = new TreeMap<>();

  LivingServers(Time time) {
    this.time = time;
  }

  /** A refusal includes the other instance's heartbeat as proof for the sender (rule U9). */
  synchronized Reply answer(String server, Command.SignOfLife sign, String address) {
    try {
      hear(server, sign, address);
      return new Reply.Done();
    } catch (RefusedException e) {
      return new Reply.OtherLives(e.refusal(), newest.get(server).sign());
    }
  }

  /**
   * Checks a heartbeat. A low count may also mean that the sender's VM was rolled back to a
   * snapshot. In that case no other instance exists, so the sender is allowed to start after a few
   * seconds; other rules deal with the missing data.
   *
   * @throws RefusedException {@code starting} while it is unknown whether another instance is
   *     running, {@code already-running} if one is
   */
  synchronized void hear(String server, Command.SignOfLife sign, String address)
      throws RefusedException {
    long count = sign.count();
    long now = time.nanos();
    Newest known = newest.get(server);
    boolean isSilent = known == null || now - known.nanos() > SILENCE_MAX.toNanos();
    if (isSilent || count > known.sign().count()) {
      if (isSilent) doubts.remove(server);
      newest.put(server, new Newest(sign, now));
      return;
    }
    Long doubted = doubts.putIfAbsent(server, now);
    if (doubted == null || known.nanos() <= doubted)
      throw new RefusedException(
          RefusalCode.STARTING, "another host may also be running " + server);
    doubts.remove(server);
    copies.put(server, new Reply.OlderCopy(server, address, time.now()));
    throw new RefusedException(
        Refusal.of(
                RefusalCode.ALREADY_RUNNING,
                "another host is also running %s, with newer data".formatted(server))
            .attempted("run " + server)
            .found(
                "this copy is older, with %d s less running time"
                    .formatted((known.sign().count() - count) * SignsOfLife.EVERY.toSeconds()))
            .next("run 'backstay doctor' on the group's first host"));
  }

  synchronized List<Reply.OlderCopy> copies() {
    copies.values().removeIf(copy -> copy.stopped().plus(SHOWN).isBefore(time.now()));
    return List.copyOf(copies.values());
  }
}
