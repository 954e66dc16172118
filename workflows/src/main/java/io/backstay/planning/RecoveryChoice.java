package io.backstay.planning;

import com.fasterxml.jackson.core.type.TypeReference;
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
import io.backstay.wire.Cbor;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.RecoveryPlan;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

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
      if (next.step() != RecoveryPlan.Step.WAIT) return next;
      waiting.add(next);
    }
    if (!waiting.isEmpty()) return waiting.getFirst();
    List<Problem> said = diagnosis.said();
    for (Problem problem : said) {
      Optional<RunInput<?>> run = run(problem.remedy());
      if (run.isPresent() && !problem.remedy().needsApproval())
        return plan(RecoveryPlan.Step.RUN, server(problem), found(problem), run, "");
    }
    for (Problem problem : said) {
      if (NEVER_LEFT.contains(problem.kind()))
        return plan(
            RecoveryPlan.Step.GIVE_UP, server(problem), found(problem), Optional.empty(), "");
      left.add(found(problem));
    }
    Optional<String> lacking = diagnosis.lacking().stream().findFirst();
    return new RecoveryPlan(
        head,
        record(),
        lacking.isPresent() ? RecoveryPlan.Step.SETTLE : RecoveryPlan.Step.NOTHING,
        lacking.orElse(""),
        "",
        "",
        "",
        Map.of(),
        "",
        fed(diagnosis.conditions()),
        left);
  }

  private static String server(Problem problem) {
    return problem.on().server().orElse("");
  }

  private static String found(Problem problem) {
    return String.join("; ", problem.evidence());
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
    return plan(RecoveryPlan.Step.WAIT, server, diagnosis.reason(copy), Optional.empty(), "");
  }

  private RecoveryPlan step(Copy copy, Choice choice) {
    String from = choice.from().server();
    boolean isReceiving = choice.way() == Way.SEND_AGAIN && diagnosis.isReceiving(from);
    if (isReceiving && copy.kind() != Copy.Kind.ARCHIVE)
      return plan(RecoveryPlan.Step.RECEIVE, from, diagnosis.reason(copy), Optional.empty(), "");
    Optional<String> damage = diagnosis.damage(from);
    // Replicating damaged data would be useless.
    if (choice.way() == Way.REPLICATE && damage.isPresent())
      return plan(
          RecoveryPlan.Step.RUN,
          from,
          damage.get(),
          Optional.of(
              new FullBackupWorkflow.Input(record().volume(), null, record().unlessPrimary(from))),
          "");
    Remedy remedy = diagnosis.remedy(copy, choice);
    Optional<RunInput<?>> run = run(remedy);
    Way way = remedy.way();
    boolean canAct = run.isPresent() || way == Way.SEND_AGAIN || way == Way.ACCEPT_LOSS;
    RecoveryPlan.Step step =
        !canAct
            ? RecoveryPlan.Step.GIVE_UP
            : way == Way.SEND_AGAIN
                ? RecoveryPlan.Step.SEND_AGAIN
                : way.needsApproval() ? RecoveryPlan.Step.ASK : RecoveryPlan.Step.RUN;
    return plan(step, copy.server(), diagnosis.reason(copy), run, remedy.loses());
  }

  /** Returns only the first step, because the volume is re-examined after each step. */
  private static Optional<RunInput<?>> run(Remedy remedy) {
    return remedy.steps().stream()
        .findFirst()
        .filter(Step.Run.class::isInstance)
        .map(step -> ((Step.Run) step).input());
  }

  private RecoveryPlan plan(
      RecoveryPlan.Step step,
      String server,
      String reason,
      Optional<RunInput<?>> run,
      String loses) {
    Map<String, Object> fields =
        run.<Map<String, Object>>map(value ->
                Cbor.json().convertValue(value, new TypeReference<Map<String, Object>>() {}))
            .orElse(Map.of());
    return new RecoveryPlan(
        head,
        record(),
        step,
        server,
        reason,
        run.map(RunInput::workflowType).orElse(""),
        run.map(RunInput::summary).orElse(""),
        fields,
        loses,
        List.of(),
        List.of());
  }
}
