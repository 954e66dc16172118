package io.backstay.catalog;

import io.backstay.model.Exclusion;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.wire.Command;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Decides which runs may destroy data (rule K11). Such a run ends permanently when its reservation
 * ends, and the catalog remembers this. Otherwise, restoring an older copy of Temporal's database
 * would resume the run, and the run would reserve the volume again.
 */
final class EndedRuns {
  /** Maximum number of remembered runs: enough for one run every 17 seconds for two days. */
  static final int MAX = 10_000;

  /** Maximum clock skew, so that a wrong clock cannot remove locked points (rule T3). */
  private static final Duration CLOCKS_APART_MAX = Duration.ofMinutes(5);

  private EndedRuns() {}

  static boolean areFull(CatalogState state, Instant now) {
    // Expired entries do not count, because they are removed when the next run ends.
    return state.ended().size() >= MAX
        && state.ended().values().stream().filter(at -> !CatalogState.isForgotten(at, now)).count()
            >= MAX;
  }

  /** The key under which a cancelled operation is recorded as an ended run (rule G6). */
  static String key(String operation, String runId) {
    return operation + "@" + runId;
  }

  /** Ends a reservation, and also its run if the run may destroy data. */
  static List<CatalogChange> end(Reservation held, Instant now) {
    var released = new CatalogChange.Released(held.volume(), held.epoch());
    return held.operation().destroys()
        ? List.of(released, new CatalogChange.RunEnded(held.originalRunId(), now))
        : List.of(released);
  }

  /** Why the run is not allowed to destroy data now; empty if it is allowed. */
  static Optional<Refusal> refusal(CatalogState state, Command.MayDestroy asked, Instant now) {
    String attempted = "%s of %s".formatted(asked.operation().word(), asked.volume());
    if (asked.clock() != null
        && Duration.between(asked.clock(), now).abs().compareTo(CLOCKS_APART_MAX) > 0)
      return Optional.of(clockDoubt(attempted, asked.clock(), now));
    List<Reservation> holders = state.holders(asked.volume());
    if (asked.originalRunId().isEmpty())
      return holders.stream()
          .filter(held -> !Exclusion.mayRunBeside(asked.operation(), held.operation()))
          .findFirst()
          .map(held -> isHeld(attempted, held));
    if (state.ended().containsKey(asked.originalRunId()))
      return Optional.of(isOver(state, attempted, asked.originalRunId()));
    if (asked.granted() != null && asked.granted().isBefore(state.loss().found()))
      return Optional.of(isForgotten(state, attempted));
    boolean holds =
        holders.stream()
            .filter(held -> held.epoch() == asked.epoch())
            .anyMatch(held -> held.originalRunId().equals(asked.originalRunId()));
    return holds || !Exclusion.reserves(asked.operation())
        ? Optional.empty()
        : Optional.of(CatalogRules.isFenced(state, attempted, asked.volume(), asked.epoch()));
  }

  private static Refusal clockDoubt(String attempted, Instant clock, Instant now) {
    return Refusal.of(
            RefusalCode.CLOCK_SKEW,
            "points cannot be removed while the servers' clocks are too far apart")
        .attempted(attempted)
        .found("%s on the server, %s on the catalog".formatted(clock, now))
        .next("fix the incorrect clock, then retry the command");
  }

  private static Refusal isHeld(String attempted, Reservation holder) {
    return Refusal.of(
            RefusalCode.WRONG_STATE,
            "%s of %s is running".formatted(holder.operation().word(), holder.volume()))
        .attempted(attempted)
        .found("held by %s since %s".formatted(holder.workflowId(), holder.since()))
        .next(
            "wait for that run with 'backstay run wait %s', or cancel it"
                .formatted(holder.workflowId()));
  }

  /** The lost changes may have included the cancellation of the run. */
  private static Refusal isForgotten(CatalogState state, String attempted) {
    return Refusal.of(
            RefusalCode.SUPERSEDED,
            "the catalog was rolled back to an older copy after this permission was granted")
        .attempted(attempted)
        .found("the older copy has been in use since " + state.loss().found())
        .next("run the command again if you still want to proceed");
  }

  static Refusal isOver(CatalogState state, String attempted, String run) {
    return Refusal.of(
            RefusalCode.SUPERSEDED, "this run has finished and can no longer make changes")
        .attempted(attempted)
        .found("run %s ended at %s".formatted(run, state.ended().get(run)))
        .next("start a new run if you still want to proceed");
  }
}
