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
 * What this server has heard from those on other hosts (rule N6). A copy of a virtual machine has
 * the keys of its original. But since the copy was made, the original has sent more signs of life.
 * So the one with fewer is the older copy.
 */
final class LivingServers {
  /** After this time without a sign, a server is regarded as stopped. */
  static final Duration SILENCE_MAX = SignsOfLife.EVERY.multipliedBy(5).dividedBy(2);

  /** For this time, 'doctor' shows a copy. */
  static final Duration SHOWN = Duration.ofDays(1);

  private record Newest(Command.SignOfLife sign, long nanos) {}

  private final Time time;
  private final Map<String, Newest> newest = new HashMap<>();

  /** When a server with fewer signs asked for the first time. */
  private final Map<String, Long> doubts = new HashMap<>();

  private final Map<String, Reply.OlderCopy> copies = new TreeMap<>();

  LivingServers(Time time) {
    this.time = time;
  }

  /** The sender believes a refusal only with the sign of the other one (rule U9). */
  synchronized Reply answer(String server, Command.SignOfLife sign, String address) {
    try {
      hear(server, sign, address);
      return new Reply.Done();
    } catch (RefusedException e) {
      return sign.seal() == null // Release 0.1.0 knows only this answer.
          ? new Reply.Refused(e.refusal())
          : new Reply.OtherLives(e.refusal(), newest.get(server).sign());
    }
  }

  /**
   * A server may also have an older disk because its machine was reset to a snapshot. Then nobody
   * else has its identity, and it may work after some seconds: other rules know what its data lack.
   *
   * @throws RefusedException {@code starting} as long as it is not known if the other one lives,
   *     {@code already-running} if it does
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
          RefusalCode.STARTING, "perhaps another machine has the same " + server);
    doubts.remove(server);
    copies.put(server, new Reply.OlderCopy(server, address, time.now()));
    throw new RefusedException(
        Refusal.of(
                RefusalCode.ALREADY_RUNNING,
                "another machine has the same %s, with newer data".formatted(server))
            .attempted("run " + server)
            .found(
                "an older copy, which has lived %d s less"
                    .formatted((known.sign().count() - count) * SignsOfLife.EVERY.toSeconds()))
            .next("see 'backstay doctor' on the first host of the group"));
  }

  synchronized List<Reply.OlderCopy> copies() {
    copies.values().removeIf(copy -> copy.stopped().plus(SHOWN).isBefore(time.now()));
    return List.copyOf(copies.values());
  }
}
