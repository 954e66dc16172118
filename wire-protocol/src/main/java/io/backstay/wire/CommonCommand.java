package io.backstay.wire;

import io.backstay.model.Cut;
import io.backstay.model.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The steps of a common snapshot at one of its storage servers (rule S5), in order. The caller
 * sends a step only after every volume has confirmed the previous one. A storage server keeps an
 * attempt only in memory, and refuses with {@code unknown-operation} once it has ended.
 */
public sealed interface CommonCommand extends Command.ForCommonSnapshot {
  /** A storage server ends an attempt if the next command does not arrive within this time. */
  Duration SILENCE_MAX = Duration.ofSeconds(10);

  Part part();

  /**
   * The volumes of one storage server in an attempt.
   *
   * @param attempt a random id
   */
  record Part(String attempt, List<String> volumes) {

    public Part {
      Names.require("attempt", attempt);
      volumes = List.copyOf(volumes);
      volumes.forEach(volume -> Names.require("volume", volume));
      if (volumes.isEmpty()) throw new IllegalArgumentException("a part needs a volume");
    }
  }

  /** Start the volumes' hooks, then wait for other snapshots. Answered by {@link Reply.Done}. */
  record PrepareCommon(Part part) implements CommonCommand {}

  /** Wait briefly for the preparation to finish. Answered by {@link Reply.CommonReady}. */
  record AwaitCommon(Part part) implements CommonCommand {}

  /** Hold new writes and fix the position in the log. Answered by {@link Reply.WritesHeld}. */
  record HoldWrites(Part part) implements CommonCommand {}

  /**
   * Confirm that writes are still held, release them, and record an ordinary cut at the position.
   * Answered by {@link Reply.CommonCuts}.
   *
   * @param time the time of the cut: when the last volume began its hold
   */
  record ReleaseWrites(Part part, Instant time) implements CommonCommand {
    public ReleaseWrites {
      Objects.requireNonNull(time, "time");
    }
  }

  /** Record the snapshot at the same position and time. Answered by {@link Reply.CommonCuts}. */
  record RecordCommon(Part part, Optional<String> label) implements CommonCommand {
    public RecordCommon {
      label.ifPresent(Cut::requireLabel);
    }
  }

  /** End the attempt without a snapshot. Answered by {@link Reply.Done}. */
  record AbandonCommon(Part part) implements CommonCommand {}
}
