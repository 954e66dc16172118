package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.sim.SimulatedNode;
import io.backstay.sim.SimulatedTime;
import io.backstay.sim.Violation;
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
final class Clocks {
  private static final Duration AHEAD_MAX = Duration.ofDays(20);

  private final LongSupplier nanos;
  private final Map<String, List<Setting>> settings = new HashMap<>();
  private final Map<String, Duration> astray = new HashMap<>();

  /** From this time on, a correct clock is this far ahead. */
  private record Setting(long nanos, Duration ahead) {}

  Clocks(LongSupplier nanos) {
    this.nanos = nanos;
  }

  boolean isAstray(SimulatedNode node) {
    return astray.containsKey(node.name());
  }

  void putRight(SimulatedNode node, Duration jump) {
    node.clockJumps(jump.toNanos());
    settings(node).add(new Setting(nanos.getAsLong(), Duration.ofNanos(node.clockAheadNanos())));
  }

  /** Moves the clock to the next day, so that later points belong to another day. */
  boolean dayPasses(SimulatedNode node) {
    if (isAstray(node) || node.clockAheadNanos() > AHEAD_MAX.toNanos()) return false;
    putRight(node, Duration.ofHours(25));
    return true;
  }

  void goAstray(SimulatedNode node, Duration jump) {
    node.clockJumps(jump.toNanos());
    astray.put(node.name(), jump);
  }

  void comeBack(SimulatedNode node) {
    Optional.ofNullable(astray.remove(node.name()))
        .ifPresent(jump -> node.clockJumps(-jump.toNanos()));
  }

  private List<Setting> settings(SimulatedNode node) {
    return settings.computeIfAbsent(
        node.name(), _ -> new ArrayList<>(List.of(new Setting(0, Duration.ZERO))));
  }

  /** The simulated moment for this clock time; empty if a correct clock never showed it. */
  private Optional<Long> nanosOf(SimulatedNode storage, Instant shown) {
    List<Setting> all = settings(storage);
    for (int i = all.size() - 1; i >= 0; i--) {
      Setting one = all.get(i);
      Duration since = Duration.between(SimulatedTime.BEGIN, shown).minus(one.ahead);
      long end = i + 1 < all.size() ? all.get(i + 1).nanos : nanos.getAsLong();
      if (since.toNanos() >= one.nanos && since.toNanos() < end)
        return Optional.of(since.toNanos());
    }
    return Optional.empty();
  }

  /** Checks both ends of the period in which the point must be exact. */
  void judge(FlowVolume volume, SimulatedNode storage, String archive, Point point) {
    Instant first = point.time();
    Instant last = point.unchangedUntil();
    for (Instant shown : List.of(first, last)) {
      if (!point.isExactAt(shown)) continue;
      Optional<Long> then = nanosOf(storage, shown);
      if (then.isEmpty()) continue;
      if (!volume.of(point.gid()).generations().mayBe(point.gid(), then.get()))
        throw new Violation(
            "M4",
            "%s of %s at %s differs from the volume at %s, nanos %d; changes of the clock: %s"
                .formatted(point, volume.name(), archive, shown, then.get(), settings(storage)));
    }
  }

  /** Makes the jump large enough to be detected. */
  static Duration atLeastNoticed(Duration jump) {
    return jump.plus(Cut.CLOCK_SET_MIN);
  }
}
