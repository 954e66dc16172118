package io.backstay.workflow.recovery;

import io.backstay.activity.PointActivities;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.RefusalCode;
import io.backstay.model.VolumeKind;
import io.backstay.workflow.core.ChildRun;
import io.backstay.workflow.core.PointSteps;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.TemporalFailure;
import java.time.Duration;

/** The steps of {@link RecoverWorkflowImpl}. For workflow code only. */
final class RecoverySteps {
  /** Delay between requests to retry failed transfers. Grows with each retry. */
  private static final Duration WAIT_MIN = Duration.ofSeconds(20);

  /**
   * How long a proxy may keep sending before the servers are queried again. This time does not
   * count as waiting.
   */
  private static final Duration RECEIVE = Duration.ofHours(1);

  /** Changes normally reach an archive within this time; any still missing afterwards are lost. */
  private static final Duration SETTLE = Duration.ofSeconds(30);

  private final RunSteps steps;
  private final RecoverWorkflow.Input input;
  private Duration waited = Duration.ZERO;
  private boolean hasHealed;
  private Duration settled = Duration.ZERO;

  RecoverySteps(RunSteps steps, RecoverWorkflow.Input input) {
    this.steps = steps;
    this.input = input;
  }

  boolean hasWaited() {
    return waited.compareTo(input.waitAtMost()) >= 0;
  }

  /** Stops after {@link #SETTLE}, because changes are always in transit while clients write. */
  boolean isOver(RecoveryPlan plan) {
    return plan.step() == RecoveryPlan.Step.NOTHING
        || plan.step() == RecoveryPlan.Step.SETTLE && settled.compareTo(SETTLE) >= 0;
  }

  /** Executes the step. Returns false if it only waited. */
  boolean take(RecoveryPlan plan) {
    return switch (plan.step()) {
      case WAIT -> {
        await(plan);
        yield false;
      }
      case SETTLE -> {
        settled = settled.plus(untilOther(plan, SETTLE.minus(settled)));
        yield false;
      }
      case RECEIVE -> {
        untilOther(plan, RECEIVE);
        yield false;
      }
      case SEND_AGAIN -> {
        String sending = "resending the missing data for " + plan.volume();
        steps.notes().at(sending);
        steps.send(PointActivities.class, sending, points -> points.sendAgain(plan.record()));
        steps.notes().did(sending);
        await(plan);
        yield true;
      }
      case RUN -> run(plan);
      case GIVE_UP -> throw RefusalFailure.of(plan.unsolved());
      case NOTHING, ASK -> throw new IllegalArgumentException(plan.step() + " is no step");
    };
  }

  private void await(RecoveryPlan plan) {
    if (hasWaited()) throw RefusalFailure.of(plan.unsolved());
    Duration left = input.waitAtMost().minus(waited);
    Duration next = waited.compareTo(WAIT_MIN) < 0 ? WAIT_MIN : waited;
    waited = waited.plus(untilOther(plan, next.compareTo(left) < 0 ? next : left));
  }

  /**
   * @return false if the same step may be needed again: another run was working on the volume, or
   *     damaged data was healed
   */
  boolean run(RecoveryPlan plan) {
    String id = input.workflowId() + "/" + plan.run();
    steps.notes().at(plan.words(), id);
    try {
      ChildRun.run(plan.run(), id, plan.doing(), plan.input(), Object.class);
    } catch (TemporalFailure e) {
      // The archive now knows about the damage, so the next plan chooses another remedy.
      if (RefusalFailure.isOf(e, RefusalCode.CORRUPT)) {
        steps.notes().did("found damaged data: " + plan.words());
        if (!plan.run().equals(RestoreSourceWorkflow.TYPE)) return true;
        heal(plan, e);
        return false;
      }

      // Another run is repairing the volume.
      if (!RefusalFailure.isOf(e, RefusalCode.ALREADY_RUNNING)) throw e;
      await(plan);
      return false;
    }
    steps.notes().did(plan.words());
    return true;
  }

  /**
   * Repairs the damaged archive with data from another archive, because an in-place restore needs
   * intact data. The next plan then retries the restore.
   */
  private void heal(RecoveryPlan plan, TemporalFailure damage) {
    if (hasHealed) throw damage;
    hasHealed = true;
    var heal = new HealWorkflow.Input(input.volume(), (String) plan.input().get("archive"), null);
    try {
      ChildRun.run(steps.notes(), input.workflowId() + "/heal", heal, HealWorkflow.Result.class);
      steps.notes().did(heal.summary());
    } catch (TemporalFailure e) {
      // Other points may remain damaged even though the newest one is now intact.
      boolean isPartly =
          RefusalFailure.isOf(e, RefusalCode.CORRUPT)
              || RefusalFailure.isOf(e, RefusalCode.SOME_FAILED);
      if (!isPartly) throw damage;
    }
  }

  /**
   * Starts a run that an operator has approved.
   *
   * @return false if a server does not accept the grant, in which case the question is asked again
   */
  boolean approved(RecoveryPlan plan) {
    try {
      return run(plan);
    } catch (ApplicationFailure e) {
      if (!RefusalFailure.isOf(e, RefusalCode.NOT_AUTHORISED)) throw e;
      steps.notes().did("the approval was not valid: " + e.getOriginalMessage());
      return false;
    }
  }

  /**
   * Proves that backups work again (rule P13): all archives that receive the log can restore a new
   * point, and the primary archive has the same data as the source.
   */
  VerifySourceWorkflow.Result prove(RecoveryPlan plan) {
    if (plan.record().kind() == VolumeKind.LOGGED)
      new PointSteps(steps).prove(plan.record(), plan.provenBy(), "prove");
    var proof = new VerifySourceWorkflow.Input(input.volume(), null, null);
    return ChildRun.run(
        steps.notes(), input.workflowId() + "/proof", proof, VerifySourceWorkflow.Result.class);
  }

  /** Waits until the recovery's next step differs from {@code plan}. Returns the time waited. */
  private Duration untilOther(RecoveryPlan plan, Duration atMost) {
    steps.notes().at(plan.words());
    return steps.await(
        RecoveryActivities.class,
        plan.words(),
        recovery -> recovery.awaitRecovery(input, plan, atMost));
  }
}
