package io.backstay.wire;

import io.backstay.model.Cut;
import io.backstay.model.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The steps of a multi-volume snapshot at one of its storage servers, in order. The caller sends a
 * step only after every volume has confirmed the previous one. A storage server keeps an attempt
 * only in memory, and refuses with {@code unknown-operation} once it has ended.
 */
public sealed interface MultiVolumeSnapshotCommand extends Command.ForMultiVolumeSnapshot {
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
  record PrepareSnapshot(Participant part) implements MultiVolumeSnapshotCommand {}

  /**
   * Wait briefly for the preparation to finish. Answered by {@link Reply.MultiVolumeSnapshotReady}.
   */
  record AwaitPrepared(Participant part) implements MultiVolumeSnapshotCommand {}

  /** Hold new writes and fix the position in the log. Answered by {@link Reply.WritesHeld}. */
  record HoldWrites(Participant part) implements MultiVolumeSnapshotCommand {}

  /**
   * Confirm that writes are still held, release them, and record an ordinary cut at the position.
   * Answered by {@link Reply.MultiVolumeSnapshotCuts}.
   *
   * @param time the time of the cut: when the last volume began its hold
   */
  record ReleaseWrites(Participant part, Instant time) implements MultiVolumeSnapshotCommand {
    public ReleaseWrites {
      Objects.requireNonNull(time, "time");
    }
  }

  /**
   * Record the snapshot at the same position and time. Answered by {@link
   * Reply.MultiVolumeSnapshotCuts}.
   */
  record CommitSnapshot(Participant part, Optional<String> label)
      implements MultiVolumeSnapshotCommand {
    public CommitSnapshot {
      label.ifPresent(Cut::validateLabel);
    }
  }

  /** End the attempt without a snapshot. Answered by {@link Reply.Done}. */
  record AbortSnapshot(Participant part) implements MultiVolumeSnapshotCommand {}
}
