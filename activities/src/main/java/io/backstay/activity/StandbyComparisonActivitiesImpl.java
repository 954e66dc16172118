package io.backstay.activity;

import io.backstay.platform.Env;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.Message;
import io.backstay.wire.RangeHashes;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Implements {@link StandbyComparisonActivities}. Each storage hashes its data and tracks which
 * ranges are written. A write reaches one storage slightly before the other, so ranges that differ
 * are compared again after a pause.
 */
public final class StandbyComparisonActivitiesImpl implements StandbyComparisonActivities {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  /** Delay before ranges that differ are compared again. */
  private static final Duration PAUSE = Duration.ofSeconds(2);

  private static final int RECHECKS = 3;

  /** Ranges per request; few enough that even a slow disk responds between two heartbeats. */
  private static final int RANGES = 16;

  /** With more differences than this, writes in flight cannot be the cause: skip the recheck. */
  private static final int SUSPECTS_MAX = 10_000;

  private final ActivityRpcClient calls;
  private final Env env;

  public StandbyComparisonActivitiesImpl(ActivityRpcClient calls, Env env) {
    this.calls = calls;
    this.env = env;
  }

  /**
   * The progress of an attempt, from which the next attempt resumes.
   *
   * @param suspects offsets of ranges that must be compared again
   */
  record Checkpoint(long offset, List<Long> suspects) {}

  @Override
  public ComparisonResult compare(StoragePair pair) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    try {
      Checkpoint checkpoint =
          context.getHeartbeatDetails(Checkpoint.class).orElse(new Checkpoint(0, List.of()));
      while (checkpoint.offset < pair.sizeBytes() && checkpoint.suspects.size() < SUSPECTS_MAX) {
        checkpoint = compareNextBatch(pair, checkpoint);
        context.heartbeat(checkpoint);
      }
      Checkpoint all = checkpoint;
      List<Long> suspects = checkpoint.suspects;
      for (int attempt = 0; attempt < RECHECKS && !suspects.isEmpty(); attempt++) {
        env.sleep(PAUSE);
        suspects = recheck(pair, suspects, () -> context.heartbeat(all));
      }
      return new ComparisonResult(suspects.size(), suspects.isEmpty() ? 0 : suspects.getFirst());
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(
          e, "the comparison of %s will resume".formatted(pair.volume()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private Checkpoint compareNextBatch(StoragePair pair, Checkpoint checkpoint) {
    List<Long> suspects = new ArrayList<>(checkpoint.suspects);
    Checkpoint more = compare(pair, checkpoint.offset, RANGES, checkpoint.offset == 0);
    suspects.addAll(more.suspects);
    return new Checkpoint(more.offset, suspects);
  }

  private List<Long> recheck(StoragePair pair, List<Long> suspects, Runnable heartbeat) {
    List<Long> still = new ArrayList<>();
    for (long offset : suspects) {
      still.addAll(compare(pair, offset, 1, false).suspects);
      heartbeat.run();
    }
    return still;
  }

  /**
   * Finds ranges that differ although nothing wrote to them. Skips ahead if a hole follows on both
   * storage servers.
   */
  private Checkpoint compare(StoragePair pair, long offset, int ranges, boolean begin) {
    var command = new ComputeRangeHashes(pair.volume(), offset, ranges, begin);
    var target = calls.call(pair.target(), command, RangeHashes.class);
    var standby = calls.call(pair.standby(), command, RangeHashes.class);
    long written = target.written() | standby.written();
    int common = Math.min(target.hashes().size(), standby.hashes().size());
    List<Long> different = new ArrayList<>();
    for (int i = 0; i < common; i++)
      if ((written >>> i & 1) == 0 && !target.hashes().get(i).equals(standby.hashes().get(i)))
        different.add(offset + (long) i * RANGE_BYTES);
    long zeroes = Math.min(target.zeroesUpTo(), standby.zeroesUpTo());
    long end = offset + (long) ranges * RANGE_BYTES;
    return new Checkpoint(Math.max(end, zeroes - zeroes % RANGE_BYTES), different);
  }
}
