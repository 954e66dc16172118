package io.backstay.sim;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.WorkResult;
import java.io.IOException;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Set;

/** Decides whether the result of a run is possible, given the faults during it. */
final class RunOutcomeChecker {
  private final FakeWorkflowEngine engine;
  private final ReplyChecker replyChecker;
  private final DiskStateChecker stateChecker;
  private final FaultScheduler faultScheduler;

  /** Restores to the same path as others. */
  private final Set<StoredRun> sharing = new HashSet<>();

  RunOutcomeChecker(
      FakeWorkflowEngine engine,
      ReplyChecker replyChecker,
      DiskStateChecker stateChecker,
      FaultScheduler faultScheduler) {
    this.engine = engine;
    this.replyChecker = replyChecker;
    this.stateChecker = stateChecker;
    this.faultScheduler = faultScheduler;
  }

  /** Another run restores to the same path. It may get there first. */
  void markSharedTarget(StoredRun restore) {
    sharing.add(restore);
  }

  /**
   * @param gid gid for a run on one point, otherwise -1
   */
  void check(StoredRun run, long gid) throws IOException {
    replyChecker.count(run.kind().externalName() + " " + outcomeName(run.outcome().orElseThrow()));
    switch (run.outcome().orElseThrow()) {
      case SimulatedRunOutcome.Done(Object result) -> done(run, result);
      case SimulatedRunOutcome.Refused(ErrorInfo error) -> refused(run, gid, error);
      case SimulatedRunOutcome.Cancelled cancelled -> {
        if (!run.cancelRequested())
          throw new InvariantViolation("9", run + " was cancelled without a request");
      }
      case SimulatedRunOutcome.Terminated terminated -> {}
    }
    stateChecker.checkArchive();
  }

  private static String outcomeName(SimulatedRunOutcome outcome) {
    return switch (outcome) {
      case SimulatedRunOutcome.Done done -> "done";
      case SimulatedRunOutcome.Refused(ErrorInfo error) -> error.code().externalName();
      case SimulatedRunOutcome.Cancelled cancelled -> "cancelled";
      case SimulatedRunOutcome.Terminated terminated -> "terminated";
    };
  }

  private void done(StoredRun run, Object result) {
    VolumeModel volume = replyChecker.volume(run.volume());
    switch (result) {
      case WorkResult.Restored restored -> readable(run, volume, restored.gid());
      case WorkResult.Verified verified -> readable(run, volume, verified.gid());
      default -> {}
    }
  }

  private static void readable(StoredRun run, VolumeModel volume, long gid) {
    if (volume.mustDetectCorruption(gid, run.beganNanos()))
      throw new InvariantViolation(
          "3",
          "%s found nothing wrong with gid %d, of which a bit was flipped".formatted(run, gid));
  }

  private void refused(StoredRun run, long gid, ErrorInfo error) {
    if (mayBe(run, gid).contains(error.code())) return;
    throw new InvariantViolation(
        "9", "%s may not end as %s, may be %s".formatted(run, error, mayBe(run, gid)));
  }

  private Set<ErrorCode> mayBe(StoredRun run, long gid) {
    EnumSet<ErrorCode> may = EnumSet.noneOf(ErrorCode.class);
    VolumeModel volume = replyChecker.volume(run.volume());
    boolean deleted = beside(run, OperationKind.DELETE_VOLUME) || everZombies();
    if (reserves(run.kind()) && anyBeside(run)) may.add(ErrorCode.ALREADY_RUNNING);
    if (run.kind() != OperationKind.ADD_VOLUME && !isThere(run)) may.add(ErrorCode.UNKNOWN_VOLUME);
    if (deleted) may.add(ErrorCode.UNKNOWN_VOLUME);
    if (everZombies()) {
      // Operations of a finished run may still be running when the next run starts.
      may.add(ErrorCode.WRONG_STATE);
      may.add(ErrorCode.HELD);
    }
    switch (run.kind()) {
      case FULL_BACKUP -> {
        if (volume.source().changedBetween(run.beganNanos(), run.endedNanos()))
          may.add(ErrorCode.SOURCE_CHANGED);
      }
      case RESTORE, VERIFY -> {
        if (volume.deletableGids().contains(gid) || !wasThere(volume, gid, run))
          may.add(ErrorCode.POINT_NOT_FOUND);
        if (volume.corruptedGids().contains(gid)) {
          may.add(ErrorCode.CORRUPT);
          if (run.kind() == OperationKind.VERIFY) may.add(ErrorCode.VERIFICATION_FAILED);
        }
        if (deleted) may.add(ErrorCode.WRONG_STATE);
        if (sharing.contains(run)) {
          may.add(ErrorCode.NOT_EMPTY);
          may.add(ErrorCode.IN_USE);
        }
      }
      case DELETE_POINT -> {
        may.add(ErrorCode.NEWEST_POINT);
        if (volume.deletableGids().containsAll(volume.reportedGids().keySet()))
          may.add(ErrorCode.WRONG_STATE);
        if (!wasThere(volume, gid, run) || othersDelete(volume)) may.add(ErrorCode.POINT_NOT_FOUND);
        if (beside(run, OperationKind.RESTORE) || beside(run, OperationKind.VERIFY))
          may.add(ErrorCode.HELD);
      }
      case DELETE_VOLUME -> {
        if (beside(run, OperationKind.RESTORE) || beside(run, OperationKind.VERIFY)) {
          may.add(ErrorCode.HELD);
          may.add(ErrorCode.WRONG_STATE);
        }
      }
      case ADD_VOLUME -> may.add(ErrorCode.ALREADY_EXISTS);
      case HASH_BACKUP -> {}
    }
    boolean granted =
        run.kind() == OperationKind.DELETE_POINT || run.kind() == OperationKind.DELETE_VOLUME;
    // A grant expires after two hours by any server's clock.
    boolean late =
        faultScheduler.counts().containsKey(Fault.CLOCK_JUMP)
            || run.endedNanos() - run.beganNanos() > 3_600_000_000_000L;
    if (granted && late) may.add(ErrorCode.NOT_AUTHORISED);
    return may;
  }

  /** Whether the point existed when the run started. */
  private static boolean wasThere(VolumeModel volume, long gid, StoredRun run) {
    PointModel point = volume.points().get(gid);
    return point != null && point.seenNanos() <= run.beganNanos();
  }

  /** Whether more than one run deletes points of the volume. */
  private boolean othersDelete(VolumeModel volume) {
    return engine.runs().stream()
            .filter(run ->
                run.volume().equals(volume.name())
                    && (run.kind() == OperationKind.DELETE_POINT
                        || run.kind() == OperationKind.DELETE_VOLUME))
            .count()
        > 1;
  }

  private static boolean reserves(OperationKind kind) {
    return io.backstay.model.ConcurrencyRules.needsReservation(kind);
  }

  /** Whether workers or operations of finished runs may still be active. */
  private boolean everZombies() {
    return faultScheduler.counts().containsKey(Fault.TERMINATE)
        || faultScheduler.counts().containsKey(Fault.WORKER_SILENCE)
        || faultScheduler.counts().containsKey(Fault.CANCEL);
  }

  private boolean isThere(StoredRun run) {
    return engine.runs().stream()
        .noneMatch(other ->
            other.kind() == OperationKind.DELETE_VOLUME && other.volume().equals(run.volume()));
  }

  private boolean beside(StoredRun run, OperationKind kind) {
    return engine.runs().stream()
        .anyMatch(other ->
            other != run
                && other.kind() == kind
                && other.volume().equals(run.volume())
                && other.beganNanos() <= run.endedNanos()
                && run.beganNanos() <= other.endedNanos());
  }

  private boolean anyBeside(StoredRun run) {
    for (OperationKind kind : OperationKind.values()) {
      if (reserves(kind) && beside(run, kind)) return true;
    }
    return false;
  }
}
