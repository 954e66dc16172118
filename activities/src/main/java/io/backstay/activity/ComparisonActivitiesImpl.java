package io.backstay.activity;

import io.backstay.seam.Time;
import io.backstay.wire.HashRanges;
import io.backstay.wire.Message;
import io.backstay.wire.RangeHashes;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Implements {@link ComparisonActivities}. Each storage hashes its data and tracks which ranges are
 * written. A write reaches one storage slightly before the other, so ranges that differ are
 * compared again after a pause.
 */
public final class ComparisonActivitiesImpl implements ComparisonActivities {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  /** Delay before ranges that differ are compared again (rule R8). */
  private static final Duration PAUSE = Duration.ofSeconds(2);

  private static final int LOOKS = 3;

  /** Ranges per request; few enough that even a slow disk responds between two heartbeats. */
  private static final int RANGES = 16;

  /** With more differences than this, writes in flight cannot be the cause: skip the recheck. */
  private static final int SUSPECTS_MAX = 10_000;

  private final ServerCalls calls;
  private final Time time;

  public ComparisonActivitiesImpl(ServerCalls calls, Time time) {
    this.calls = calls;
    this.time = time;
  }

  /**
   * The progress of an attempt, from which the next attempt resumes.
   *
   * @param suspects offsets of ranges that must be compared again
   */
  record Done(long offset, List<Long> suspects) {}

  @Override
  public Compared compare(Twins twins) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    try {
      Done done = context.getHeartbeatDetails(Done.class).orElse(new Done(0, List.of()));
      while (done.offset < twins.sizeBytes() && done.suspects.size() < SUSPECTS_MAX) {
        done = next(twins, done);
        context.heartbeat(done);
      }
      Done all = done;
      List<Long> suspects = done.suspects;
      for (int look = 0; look < LOOKS && !suspects.isEmpty(); look++) {
        time.sleep(PAUSE);
        suspects = stillDifferent(twins, suspects, () -> context.heartbeat(all));
      }
      return new Compared(suspects.size(), suspects.isEmpty() ? 0 : suspects.getFirst());
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(e, "the comparison of %s will resume".formatted(twins.volume()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private Done next(Twins twins, Done done) {
    List<Long> suspects = new ArrayList<>(done.suspects);
    Done more = compare(twins, done.offset, RANGES, done.offset == 0);
    suspects.addAll(more.suspects);
    return new Done(more.offset, suspects);
  }

  private List<Long> stillDifferent(Twins twins, List<Long> suspects, Runnable beat) {
    List<Long> still = new ArrayList<>();
    for (long offset : suspects) {
      still.addAll(compare(twins, offset, 1, false).suspects);
      beat.run();
    }
    return still;
  }

  /**
   * Finds ranges that differ although nothing wrote to them. Skips ahead if a hole follows on both
   * storage servers (rule G8).
   */
  private Done compare(Twins twins, long offset, int ranges, boolean begin) {
    var ask = new HashRanges(twins.volume(), offset, ranges, begin);
    var target = calls.ask(twins.target(), ask, RangeHashes.class);
    var standby = calls.ask(twins.standby(), ask, RangeHashes.class);
    long written = target.written() | standby.written();
    int common = Math.min(target.hashes().size(), standby.hashes().size());
    List<Long> different = new ArrayList<>();
    for (int i = 0; i < common; i++)
      if ((written >>> i & 1) == 0 && !target.hashes().get(i).equals(standby.hashes().get(i)))
        different.add(offset + (long) i * RANGE_BYTES);
    long zeroes = Math.min(target.zeroesUpTo(), standby.zeroesUpTo());
    long end = offset + (long) ranges * RANGE_BYTES;
    return new Done(Math.max(end, zeroes - zeroes % RANGE_BYTES), different);
  }
}
