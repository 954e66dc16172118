package io.backstay.sim.log;

import io.backstay.sim.WorldResult;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The result of a world.
 *
 * @param nanos its simulated time
 */
public record LogWorldResult(
    long seed,
    long hash,
    long steps,
    long nanos,
    EventCounts tally,
    DeviceFaultInjector mishaps,
    int resizes,
    CutsModel cuts,
    int cutsCompared,
    Optional<Throwable> failure,
    List<String> lastLines)
    implements WorldResult {
  @Override
  public Map<String, Long> counts() {
    return Map.ofEntries(
        Map.entry("steps", steps),
        Map.entry("simulated seconds", nanos / 1_000_000_000),
        Map.entry("lives", (long) tally.lives),
        Map.entry("deaths", (long) tally.deaths),
        Map.entry("losses of power", (long) tally.powerLosses),
        Map.entry("tails taken", (long) tally.tailsTaken),
        Map.entry("logs read", (long) tally.logsRead),
        Map.entry("volumes compared", (long) tally.compared),
        Map.entry("failed flushes", (long) mishaps.flushFaults()),
        Map.entry("failing devices", (long) mishaps.deviceFaults()),
        Map.entry("full disks", (long) mishaps.fullDisks()),
        Map.entry("resizes", (long) resizes),
        Map.entry("sessions", (long) cuts.sessions()),
        Map.entry("snapshots", (long) cuts.snapshots()),
        Map.entry("logs given up", (long) cuts.overflows()),
        Map.entry("cuts compared", (long) cutsCompared));
  }
}
