package io.backstay.catalog;

import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Reservation;
import io.backstay.wire.Command;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Decides which runs may destroy data. Such a run ends permanently when its reservation ends, and
 * the catalog remembers this. Otherwise, restoring an older copy of Temporal's database would
 * resume the run, and the run would reserve the volume again.
 */
final class DestructiveRunPolicy {
  /** Maximum number of remembered runs: enough for one run every 17 seconds for two days. */
  static final int ENDED_RUNS_MAX = 10_000;

  /** Maximum clock skew, so that a wrong clock cannot remove locked points. */
  private static final Duration CLOCK_SKEW_MAX = Duration.ofMinutes(5);

  private DestructiveRunPolicy() {}

  static boolean isFull(CatalogState state, Instant now) {
    // Expired entries do not count, because they are removed when the next run ends.
    return state.ended().size() >= ENDED_RUNS_MAX
        && state.ended().values().stream()
                .filter(at -> !CatalogState.isPastRetention(at, now))
                .count()
            >= ENDED_RUNS_MAX;
  }

  /** The key under which a cancelled operation is recorded as an ended run. */
  static String cancellationKey(String operation, String runId) {
    return operation + "@" + runId;
  }

  /** Ends a reservation, and also its run if the run may destroy data. */
  static List<CatalogChange> endReservation(Reservation held, Instant now) {
    var released = new CatalogChange.ReservationReleased(held.volume(), held.epoch());
    return held.operation().isDestructive()
        ? List.of(released, new CatalogChange.RunEnded(held.originalRunId(), now))
        : List.of(released);
  }

  /** Why the run is not allowed to destroy data now; empty if it is allowed. */
  static Optional<ErrorInfo> checkMayDestroy(
      CatalogState state, Command.CheckDestroyAllowed request, Instant now) {
    String attempted = "%s of %s".formatted(request.operation().externalName(), request.volume());
    if (request.clock() != null
        && Duration.between(request.clock(), now).abs().compareTo(CLOCK_SKEW_MAX) > 0)
      return Optional.of(clockSkewError(attempted, request.clock(), now));
    List<Reservation> holders = state.reservationsOf(request.volume());
    if (request.originalRunId().isEmpty())
      return holders.stream()
          .filter(
              held -> !ConcurrencyRules.canRunConcurrently(request.operation(), held.operation()))
          .findFirst()
          .map(held -> heldError(attempted, held));
    if (state.ended().containsKey(request.originalRunId()))
      return Optional.of(runEndedError(state, attempted, request.originalRunId()));
    if (request.granted() != null && request.granted().isBefore(state.loss().found()))
      return Optional.of(forgottenError(state, attempted));
    boolean holds =
        holders.stream()
            .filter(held -> held.epoch() == request.epoch())
            .anyMatch(held -> held.originalRunId().equals(request.originalRunId()));
    return holds || !ConcurrencyRules.needsReservation(request.operation())
        ? Optional.empty()
        : Optional.of(
            CatalogCommandEvaluator.fencedError(
                state, attempted, request.volume(), request.epoch()));
  }

  private static ErrorInfo clockSkewError(String attempted, Instant clock, Instant now) {
    return ErrorInfo.of(
            ErrorCode.CLOCK_SKEW,
            "points cannot be removed while the servers' clocks are too far apart")
        .attempted(attempted)
        .found("%s on the server, %s on the catalog".formatted(clock, now))
        .next("fix the incorrect clock, then retry the command");
  }

  private static ErrorInfo heldError(String attempted, Reservation holder) {
    return ErrorInfo.of(
            ErrorCode.WRONG_STATE,
            "%s of %s is running".formatted(holder.operation().externalName(), holder.volume()))
        .attempted(attempted)
        .found("held by %s since %s".formatted(holder.workflowId(), holder.since()))
        .next(
            "wait for that run with 'backstay run wait %s', or cancel it"
                .formatted(holder.workflowId()));
  }

  /** The lost changes may have included the cancellation of the run. */
  private static ErrorInfo forgottenError(CatalogState state, String attempted) {
    return ErrorInfo.of(
            ErrorCode.SUPERSEDED,
            "the catalog was rolled back to an older copy after this permission was granted")
        .attempted(attempted)
        .found("the older copy has been in use since " + state.loss().found())
        .next("run the command again if you still want to proceed");
  }

  static ErrorInfo runEndedError(CatalogState state, String attempted, String run) {
    return ErrorInfo.of(
            ErrorCode.SUPERSEDED, "this run has finished and can no longer make changes")
        .attempted(attempted)
        .found("run %s ended at %s".formatted(run, state.ended().get(run)))
        .next("start a new run if you still want to proceed");
  }
}
