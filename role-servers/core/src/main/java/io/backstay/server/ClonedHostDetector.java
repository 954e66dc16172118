package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks the heartbeats (signs of life) of servers on other hosts. A cloned virtual machine has the
 * same keys as the original, but the original has continued to send heartbeats since the clone was
 * made. The server with the lower count is therefore the older copy.
 */
final class ClonedHostDetector {
  /** A server is considered stopped after this long without a heartbeat. */
  static final Duration SILENCE_MAX = CloneHeartbeatSender.INTERVAL.multipliedBy(5).dividedBy(2);

  /** How long 'doctor' keeps reporting a detected clone. */
  static final Duration SHOWN = Duration.ofDays(1);

  private record LastHeartbeat(Command.CloneDetectionHeartbeat heartbeat, long nanos) {}

  private final Env env;
  private final Map<String, LastHeartbeat> newest = new HashMap<>();

  /** When each server first sent a heartbeat with an outdated count. */
  private final Map<String, Long> suspects = new HashMap<>();

  private final Map<String, Reply.DuplicateServerInfo> detectedClones = new TreeMap<>();

  ClonedHostDetector(Env env) {
    this.env = env;
  }

  /** A refusal includes the other instance's heartbeat as proof for the sender. */
  synchronized Reply handleHeartbeat(
      String server, Command.CloneDetectionHeartbeat heartbeat, String address) {
    try {
      checkHeartbeat(server, heartbeat, address);
      return new Reply.Done();
    } catch (BackstayException e) {
      return new Reply.DuplicateServer(e.error(), newest.get(server).heartbeat());
    }
  }

  /**
   * Checks a heartbeat. A low count may also mean that the sender's VM was rolled back to a
   * snapshot. In that case no other instance exists, so the sender is allowed to start after a few
   * seconds; other rules deal with the missing data.
   *
   * @throws BackstayException {@code starting} while it is unknown whether another instance is
   *     running, {@code already-running} if one is
   */
  synchronized void checkHeartbeat(
      String server, Command.CloneDetectionHeartbeat heartbeat, String address)
      throws BackstayException {
    long count = heartbeat.count();
    long now = env.nanoTime();
    LastHeartbeat known = newest.get(server);
    boolean isSilent = known == null || now - known.nanos() > SILENCE_MAX.toNanos();
    if (isSilent || count > known.heartbeat().count()) {
      if (isSilent) suspects.remove(server);
      newest.put(server, new LastHeartbeat(heartbeat, now));
      return;
    }
    if (heartbeat.equals(known.heartbeat())) return;
    // A real clone resends its heartbeat every second, so it is confirmed well within SILENCE_MAX.
    // If a server has been suspected of running on two hosts for longer than that, its outdated
    // heartbeat was merely delayed.
    suspects.values().removeIf(since -> now - since > SILENCE_MAX.toNanos());
    Long suspected = suspects.putIfAbsent(server, now);
    if (suspected == null || known.nanos() <= suspected)
      throw ErrorCode.STARTING.exception("another host may also be running " + server);
    suspects.remove(server);
    detectedClones.put(server, new Reply.DuplicateServerInfo(server, address, env.now()));
    throw ErrorCode.ALREADY_RUNNING
        .exception("another host is also running %s, with newer data".formatted(server))
        .attempted("run " + server)
        .found(
            "this copy is older, with %d s less running time"
                .formatted(
                    (known.heartbeat().count() - count)
                        * CloneHeartbeatSender.INTERVAL.toSeconds()
                        / CloneHeartbeatSender.COUNTS_PER_INTERVAL))
        .next("run 'backstay doctor' on the group's first host");
  }

  synchronized List<Reply.DuplicateServerInfo> detectedClones() {
    detectedClones.values().removeIf(copy -> copy.stopped().plus(SHOWN).isBefore(env.now()));
    return List.copyOf(detectedClones.values());
  }
}
