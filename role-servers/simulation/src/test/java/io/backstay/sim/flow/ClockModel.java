package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedEnv;
import io.backstay.sim.SimulatedHost;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * The wall clocks of the hosts, which may jump. A user who specifies a time means the time on a
 * correct clock. If a clock jumps and stays there, it counts as correct from then on. If it jumps
 * back again, it was wrong in between. In both cases, a point must not be shown as exact if it
 * belongs to another moment (rule M4).
 */
final class ClockModel {
  private static final Duration AHEAD_MAX = Duration.ofDays(20);

  private final LongSupplier nanos;
  private final Map<String, List<Adjustment>> settings = new HashMap<>();
  private final Map<String, Duration> skews = new HashMap<>();

  /** From this time on, a correct clock is this far ahead. */
  private record Adjustment(long nanos, Duration ahead) {}

  ClockModel(LongSupplier nanos) {
    this.nanos = nanos;
  }

  boolean isSkewed(SimulatedHost host) {
    return skews.containsKey(host.name());
  }

  void adjust(SimulatedHost host, Duration jump) {
    host.jumpClock(jump.toNanos());
    settings(host).add(new Adjustment(nanos.getAsLong(), Duration.ofNanos(host.clockAheadNanos())));
  }

  /** Moves the clock to the next day, so that later points belong to another day. */
  boolean advanceDay(SimulatedHost host) {
    if (isSkewed(host) || host.clockAheadNanos() > AHEAD_MAX.toNanos()) return false;
    adjust(host, Duration.ofHours(25));
    return true;
  }

  void skew(SimulatedHost host, Duration jump) {
    host.jumpClock(jump.toNanos());
    skews.put(host.name(), jump);
  }

  void removeSkew(SimulatedHost host) {
    Optional.ofNullable(skews.remove(host.name()))
        .ifPresent(jump -> host.jumpClock(-jump.toNanos()));
  }

  private List<Adjustment> settings(SimulatedHost host) {
    return settings.computeIfAbsent(
        host.name(), _ -> new ArrayList<>(List.of(new Adjustment(0, Duration.ZERO))));
  }

  /** The simulated moment for this clock time; empty if a correct clock never showed it. */
  private Optional<Long> nanosOf(SimulatedHost storage, Instant shown) {
    List<Adjustment> all = settings(storage);
    for (int i = all.size() - 1; i >= 0; i--) {
      Adjustment one = all.get(i);
      Duration since = Duration.between(SimulatedEnv.BEGIN, shown).minus(one.ahead);
      long end = i + 1 < all.size() ? all.get(i + 1).nanos : nanos.getAsLong();
      if (since.toNanos() >= one.nanos && since.toNanos() < end)
        return Optional.of(since.toNanos());
    }
    return Optional.empty();
  }

  /** Checks both ends of the period in which the point must be exact. */
  void checkPointTime(FlowVolumeModel volume, SimulatedHost storage, String archive, Point point) {
    Instant first = point.time();
    Instant last = point.unchangedUntil();
    for (Instant shown : List.of(first, last)) {
      if (!point.matchesVolumeAt(shown)) continue;
      Optional<Long> then = nanosOf(storage, shown);
      if (then.isEmpty()) continue;
      if (!volume.issuerOf(point.gid()).gidHistory().canMatchTime(point.gid(), then.get()))
        throw new InvariantViolation(
            "M4",
            "%s of %s at %s differs from the volume at %s, nanos %d; changes of the clock: %s"
                .formatted(point, volume.name(), archive, shown, then.get(), settings(storage)));
    }
  }

  /** Makes the jump large enough to be detected. */
  static Duration detectableJump(Duration jump) {
    return jump.plus(Cut.CLOCK_SET_MIN);
  }
}
