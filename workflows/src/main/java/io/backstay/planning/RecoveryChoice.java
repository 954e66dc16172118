package io.backstay.planning;

import io.backstay.diagnosis.Choice;
import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Conditions;
import io.backstay.diagnosis.Copy;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.diagnosis.Way;
import io.backstay.diagnosis.Ways;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.Plan;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.Procedure;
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
 * steps that must wait for a server (rules P6, P7).
 *
 * @param hasWaited whether the run has waited long enough for unreachable servers
 */
record RecoveryChoice(Plan.Head head, VolumeDiagnosis diagnosis, boolean hasWaited) {
  /** While any of these problems remains, the volume does not count as protected. */
  private static final Set<Problem.Kind> NEVER_LEFT =
      Set.of(Problem.Kind.STORAGE_NOT_SERVING, Problem.Kind.ARCHIVE_DAMAGED);

  RecoveryPlan plan() {
    List<String> left = new ArrayList<>();
    List<RecoveryPlan> waiting = new ArrayList<>();
    for (Copy copy : diagnosis.conditions().findings(record().primary())) {
      if (isSpare(copy, diagnosis.conditions().of(copy))) {
        left.add(diagnosis.reason(copy));
        continue;
      }
      RecoveryPlan next = next(copy);
      if (next.action() != RecoveryAction.AWAIT_SERVER) return next;
      waiting.add(next);
    }
    if (!waiting.isEmpty()) return waiting.getFirst();
    List<Problem> reported = diagnosis.said();
    for (Problem problem : reported) {
      Optional<RunInput<?>> run = firstRun(problem.remedy());
      if (run.isEmpty() || problem.remedy().needsApproval()) continue;
      RecoveryAction action = RecoveryAction.of(run.get());
      Procedure procedure =
          action == RecoveryAction.RESIZE ? Procedure.SOURCE_GROWN : Procedure.DAMAGED_DATA;
      return plan(procedure, action, cause(problem), run.get());
    }
    for (Problem problem : reported) {
      if (NEVER_LEFT.contains(problem.kind()))
        return plan(Procedure.NONE, RecoveryAction.FAIL, cause(problem), null);
      left.add(cause(problem).description());
    }
    Optional<String> lacking = diagnosis.lacking().stream().findFirst();
    return new RecoveryPlan(
        head,
        record(),
        Procedure.NONE,
        lacking.isPresent() ? RecoveryAction.AWAIT_CHANGES : RecoveryAction.NONE,
        new Cause("", lacking.orElse(""), ""),
        null,
        false,
        "",
        fed(diagnosis.conditions()),
        left);
  }

  private static Cause cause(Problem problem) {
    return new Cause(
        problem.kind().word(),
        problem.on().server().orElse(""),
        String.join("; ", problem.evidence()));
  }

  private Cause cause(Copy copy, String server) {
    Problem.Kind kind = Problem.Kind.of(copy.kind(), diagnosis.conditions().of(copy));
    return new Cause(kind.word(), server, diagnosis.reason(copy));
  }

  private List<String> fed(Conditions conditions) {
    return record().archives().stream()
        .filter(archive ->
            conditions.copies().get(new Copy(Copy.Kind.ARCHIVE, archive)) == Condition.FINE)
        .toList();
  }

  private ProtectionRecord record() {
    return diagnosis.record();
  }

  /**
   * Whether the volume can currently operate without this copy. Other proxies and archives take
   * over automatically (rule R4), and clients write to the other storage server (rule R8).
   */
  private boolean isSpare(Copy copy, Condition condition) {
    return switch (copy.kind()) {
      case STANDBY -> condition == Condition.AWAY;
      case SPOOL -> condition == Condition.AWAY;
      case ARCHIVE -> condition == Condition.AWAY && !copy.server().equals(record().primary());
      case RECORD, SOURCE, LOG -> false;
    };
  }

  private RecoveryPlan next(Copy copy) {
    Conditions conditions = diagnosis.conditions();
    Choice choice = Ways.choose(conditions, copy);
    boolean isUnreachable = choice.way() == Way.RESTART || choice.way() == Way.WAIT;
    if (!isUnreachable) return step(copy, choice);
    String server = choice.from().server();
    if (hasWaited) {
      Conditions without = conditions.without(server);
      Choice otherwise = Ways.choose(without, copy);
      boolean isHarmless = !otherwise.way().needsApproval() && otherwise.way() != Way.WAIT;
      // If the data is known to be lost, let an operator decide whether to keep waiting.
      boolean isLost = conditions.of(copy) != Condition.AWAY && otherwise.way() == Way.RESTORE;
      if (isHarmless || isLost) return step(copy, otherwise);
    }
    return plan(Procedure.SERVER_DOWN, RecoveryAction.AWAIT_SERVER, cause(copy, server), null);
  }

  private RecoveryPlan step(Copy copy, Choice choice) {
    var procedures =
        new ProcedureChoice(
            copy.kind(),
            diagnosis.conditions().of(copy),
            choice.way(),
            copy.server().equals(record().primary()),
            diagnosis.hasLostDiffs(copy.server()));
    String from = choice.from().server();
    boolean isReceiving = choice.way() == Way.RESEND && diagnosis.isReceiving(from);
    if (isReceiving && copy.kind() != Copy.Kind.ARCHIVE)
      return plan(Procedure.STORAGE_DATA_LOST, RecoveryAction.AWAIT_PROXY, cause(copy, from), null);
    Optional<String> damage = diagnosis.damage(from);
    // Replicating damaged data would be useless.
    if (choice.way() == Way.REPLICATE && damage.isPresent())
      return plan(
          procedures.forAction(RecoveryAction.FULL_BACKUP),
          RecoveryAction.FULL_BACKUP,
          new Cause(Problem.Kind.ARCHIVE_DAMAGED.word(), from, damage.get()),
          new FullBackupWorkflow.Input(record().volume(), null, record().unlessPrimary(from)));
    Remedy remedy = diagnosis.remedy(copy, choice);
    Optional<RunInput<?>> run = firstRun(remedy);
    RecoveryAction action =
        switch (remedy.way()) {
          case RESEND -> RecoveryAction.RESEND;
          case ACCEPT_LOSS -> RecoveryAction.ACCEPT_LOSS;
          default -> run.map(RecoveryAction::of).orElse(RecoveryAction.FAIL);
        };
    return new RecoveryPlan(
        head,
        record(),
        procedures.forAction(action),
        action,
        cause(copy, copy.server()),
        run.orElse(null),
        action != RecoveryAction.FAIL && remedy.way().needsApproval(),
        remedy.loses(),
        List.of(),
        List.of());
  }

  /** Returns only the first step, because the volume is re-examined after each step. */
  private static Optional<RunInput<?>> firstRun(Remedy remedy) {
    return remedy.steps().stream()
        .findFirst()
        .filter(Step.Run.class::isInstance)
        .map(step -> ((Step.Run) step).input());
  }

  /** A step that loses nothing. */
  private RecoveryPlan plan(
      Procedure procedure, RecoveryAction action, Cause cause, @Nullable RunInput<?> run) {
    return new RecoveryPlan(
        head, record(), procedure, action, cause, run, false, "", List.of(), List.of());
  }
}
