package io.backstay.planning;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.CopyConditions;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyChoice;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedySelector;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.ProcedureKind;
import io.backstay.workflow.recovery.RecoveryAction;
import io.backstay.workflow.recovery.RecoveryPlan;
import io.backstay.workflow.recovery.RecoveryPlan.Cause;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Chooses a recovery's next step, based on the diagnosis. Steps that can run now take priority over
 * steps that must wait for a server.
 *
 * @param hasWaited whether the run has waited long enough for unreachable servers
 */
record RecoveryStepSelector(Plan.Head head, VolumeDiagnoser diagnosis, boolean hasWaited) {
  /** While any of these problems remains, the volume does not count as protected. */
  private static final Set<Problem.Kind> NEVER_LEFT =
      Set.of(Problem.Kind.STORAGE_NOT_SERVING, Problem.Kind.ARCHIVE_DAMAGED);

  RecoveryPlan plan() {
    List<String> left = new ArrayList<>();
    List<RecoveryPlan> waiting = new ArrayList<>();
    for (VolumeCopy copy : diagnosis.copyConditions().unhealthyCopies(record().primary())) {
      if (isDispensable(copy, diagnosis.copyConditions().conditionOf(copy))) {
        left.add(diagnosis.unhealthyReason(copy));
        continue;
      }
      RecoveryPlan next = next(copy);
      if (next.action() != RecoveryAction.AWAIT_SERVER) return next;
      waiting.add(next);
    }
    if (!waiting.isEmpty()) return waiting.getFirst();
    List<Problem> reported = diagnosis.serverReportedProblems();
    for (Problem problem : reported) {
      Optional<RunInput<?>> run = firstRun(problem.remedy());
      if (run.isEmpty() || problem.remedy().needsApproval()) continue;
      RecoveryAction action = RecoveryAction.forRunInput(run.get());
      ProcedureKind procedure =
          action == RecoveryAction.RESIZE ? ProcedureKind.SOURCE_GROWN : ProcedureKind.DAMAGED_DATA;
      return plan(procedure, action, cause(problem), run.get());
    }
    for (Problem problem : reported) {
      if (NEVER_LEFT.contains(problem.kind()))
        return plan(ProcedureKind.NONE, RecoveryAction.FAIL, cause(problem), null);
      left.add(cause(problem).description());
    }
    Optional<String> lacking = diagnosis.archivesMissingChanges().stream().findFirst();
    return new RecoveryPlan(
        head,
        record(),
        ProcedureKind.NONE,
        lacking.isPresent() ? RecoveryAction.AWAIT_CHANGES : RecoveryAction.NONE,
        new Cause("", lacking.orElse(""), ""),
        null,
        false,
        "",
        healthyArchives(diagnosis.copyConditions()),
        left);
  }

  private static Cause cause(Problem problem) {
    return new Cause(
        problem.kind().externalName(),
        problem.subject().server().orElse(""),
        String.join("; ", problem.evidence()));
  }

  private Cause cause(VolumeCopy copy, String server) {
    Problem.Kind kind =
        Problem.Kind.forCopyCondition(copy.kind(), diagnosis.copyConditions().conditionOf(copy));
    return new Cause(kind.externalName(), server, diagnosis.unhealthyReason(copy));
  }

  private List<String> healthyArchives(CopyConditions conditions) {
    return record().archives().stream()
        .filter(archive ->
            conditions.copies().get(new VolumeCopy(VolumeCopy.Kind.ARCHIVE, archive))
                == CopyCondition.HEALTHY)
        .toList();
  }

  private VolumeRecord record() {
    return diagnosis.volumeRecord();
  }

  /**
   * Whether the volume can currently operate without this copy. Other proxies and archives take
   * over automatically, and clients write to the other storage server.
   */
  private boolean isDispensable(VolumeCopy copy, CopyCondition condition) {
    return switch (copy.kind()) {
      case STANDBY -> condition == CopyCondition.UNREACHABLE;
      case SPOOL -> condition == CopyCondition.UNREACHABLE;
      case ARCHIVE ->
          condition == CopyCondition.UNREACHABLE && !copy.server().equals(record().primary());
      case RECORD, SOURCE, LOG -> false;
    };
  }

  private RecoveryPlan next(VolumeCopy copy) {
    CopyConditions conditions = diagnosis.copyConditions();
    RemedyChoice choice = RemedySelector.choose(conditions, copy);
    boolean isUnreachable = choice.kind() == RemedyKind.RESTART || choice.kind() == RemedyKind.WAIT;
    if (!isUnreachable) return step(copy, choice);
    String server = choice.from().server();
    if (hasWaited) {
      CopyConditions without = conditions.withServerLost(server);
      RemedyChoice otherwise = RemedySelector.choose(without, copy);
      boolean isHarmless = !otherwise.kind().needsApproval() && otherwise.kind() != RemedyKind.WAIT;
      // If the data is known to be lost, let an operator decide whether to keep waiting.
      boolean isLost =
          conditions.conditionOf(copy) != CopyCondition.UNREACHABLE
              && otherwise.kind() == RemedyKind.RESTORE;
      if (isHarmless || isLost) return step(copy, otherwise);
    }
    return plan(ProcedureKind.SERVER_DOWN, RecoveryAction.AWAIT_SERVER, cause(copy, server), null);
  }

  private RecoveryPlan step(VolumeCopy copy, RemedyChoice choice) {
    var procedures =
        new RecoveryProcedureSelector(
            copy.kind(),
            diagnosis.copyConditions().conditionOf(copy),
            choice.kind(),
            copy.server().equals(record().primary()),
            diagnosis.hasLostDiffs(copy.server()));
    String from = choice.from().server();
    boolean isReceiving = choice.kind() == RemedyKind.RESEND && diagnosis.isArchiveReceiving(from);
    if (isReceiving && copy.kind() != VolumeCopy.Kind.ARCHIVE)
      return plan(
          ProcedureKind.STORAGE_DATA_LOST, RecoveryAction.AWAIT_PROXY, cause(copy, from), null);
    Optional<String> damage = diagnosis.describeDamage(from);
    // Replicating damaged data would be useless.
    if (choice.kind() == RemedyKind.REPLICATE && damage.isPresent())
      return plan(
          procedures.forAction(RecoveryAction.FULL_BACKUP),
          RecoveryAction.FULL_BACKUP,
          new Cause(Problem.Kind.ARCHIVE_DAMAGED.externalName(), from, damage.get()),
          new FullBackupWorkflow.Input(
              record().volume(), null, record().archiveOrNullIfPrimary(from)));
    Remedy remedy = diagnosis.remedy(copy, choice);
    Optional<RunInput<?>> run = firstRun(remedy);
    RecoveryAction action =
        switch (remedy.kind()) {
          case RESEND -> RecoveryAction.RESEND;
          case ACCEPT_LOSS -> RecoveryAction.ACCEPT_LOSS;
          default -> run.map(RecoveryAction::forRunInput).orElse(RecoveryAction.FAIL);
        };
    return new RecoveryPlan(
        head,
        record(),
        procedures.forAction(action),
        action,
        cause(copy, copy.server()),
        run.orElse(null),
        action != RecoveryAction.FAIL && remedy.kind().needsApproval(),
        remedy.loses(),
        List.of(),
        List.of());
  }

  /** Returns only the first step, because the volume is re-examined after each step. */
  private static Optional<RunInput<?>> firstRun(Remedy remedy) {
    return remedy.steps().stream()
        .findFirst()
        .filter(RemedyStep.StartWorkflow.class::isInstance)
        .map(step -> ((RemedyStep.StartWorkflow) step).input());
  }

  /** A step that loses nothing. */
  private RecoveryPlan plan(
      ProcedureKind procedure, RecoveryAction action, Cause cause, @Nullable RunInput<?> run) {
    return new RecoveryPlan(
        head, record(), procedure, action, cause, run, false, "", List.of(), List.of());
  }
}
