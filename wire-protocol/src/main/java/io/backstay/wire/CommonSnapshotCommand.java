package io.backstay.wire;

import io.backstay.model.Cut;
import io.backstay.model.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The steps of a common snapshot at one of its storage servers, in order. The caller sends a step
 * only after every volume has confirmed the previous one. A storage server keeps an attempt only in
 * memory, and refuses with {@code unknown-operation} once it has ended.
 */
public sealed interface CommonSnapshotCommand extends Command.ForCommonSnapshot {
  /** A storage server ends an attempt if the next command does not arrive within this time. */
  Duration IDLE_TIMEOUT = Duration.ofSeconds(10);

  Participant part();

  /**
   * The volumes of one storage server in an attempt.
   *
   * @param attempt a random id
   */
  record Participant(String attempt, List<String> volumes) {

    public Participant {
      Names.requireValid("attempt", attempt);
      volumes = List.copyOf(volumes);
      volumes.forEach(volume -> Names.requireValid("volume", volume));
      if (volumes.isEmpty()) throw new IllegalArgumentException("a part needs a volume");
    }
  }

  /** Start the volumes' hooks, then wait for other snapshots. Answered by {@link Reply.Done}. */
  record PrepareSnapshot(Participant part) implements CommonSnapshotCommand {}

  /** Wait briefly for the preparation to finish. Answered by {@link Reply.CommonSnapshotReady}. */
  record AwaitPrepared(Participant part) implements CommonSnapshotCommand {}

  /** Hold new writes and fix the position in the log. Answered by {@link Reply.WritesHeld}. */
  record HoldWrites(Participant part) implements CommonSnapshotCommand {}

  /**
   * Confirm that writes are still held, release them, and record an ordinary cut at the position.
   * Answered by {@link Reply.CommonSnapshotCuts}.
   *
   * @param time the time of the cut: when the last volume began its hold
   */
  record ReleaseWrites(Participant part, Instant time) implements CommonSnapshotCommand {
    public ReleaseWrites {
      Objects.requireNonNull(time, "time");
    }
  }

  /**
   * Record the snapshot at the same position and time. Answered by {@link
   * Reply.CommonSnapshotCuts}.
   */
  record CommitSnapshot(Participant part, Optional<String> label) implements CommonSnapshotCommand {
    public CommitSnapshot {
      label.ifPresent(Cut::validateLabel);
    }
  }

  /** End the attempt without a snapshot. Answered by {@link Reply.Done}. */
  record AbortSnapshot(Participant part) implements CommonSnapshotCommand {}
}
