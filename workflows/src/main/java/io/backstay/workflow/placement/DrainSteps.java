package io.backstay.workflow.placement;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.ChildRunner;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.temporal.workflow.Workflow;
import java.time.Duration;

/** The steps of {@link DrainVolumeWorkflow}. For workflow code only. */
final class DrainSteps {
  /** Long enough for a server restart, but limited so that other volumes are not held up. */
  private static final int WAITS_MAX = 30;

  private static final Duration WAIT = Duration.ofSeconds(10);

  private DrainSteps() {}

  static void run(RunSteps steps, DrainPlan plan, DrainVolumeWorkflow.Input input) {
    RunInput<?> run = run(plan, input);
    String id = input.workflowId() + "/" + run.operationKind().externalName();
    ChildRunner.run(steps.progressLog(), id, run, Object.class);
    steps.progressLog().recordCompletedStep(plan.description());
  }

  /**
   * @param count number of waits, including this one
   */
  static void sleepOrTimeOut(RunSteps steps, DrainPlan plan, int count) {
    if (count > WAITS_MAX) throw ApplicationFailures.of(plan.onlyCopyError());
    steps.progressLog().beginStep(plan.description());
    Workflow.sleep(WAIT);
  }

  /** Makes another archive the primary, even if it lacks points; a backup follows. */
  static void forcePrimary(RunSteps steps, DrainPlan plan) {
    String volume = plan.volume();
    steps.withReservation(
        OperationKind.SET_VOLUME,
        epoch -> {
          SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
          if (plan.step() == DrainPlan.Step.FULL_BACKUP)
            steps.executeOperation(
                steps.newOperationRequest(
                    plan.to(), "add/" + plan.to(), epoch, new Work.AddVolume(signed)),
                "adding %s at %s".formatted(volume, plan.to()),
                WorkResult.VolumeAdded.class);
          sendVolumeRecord(steps, plan, epoch, signed, "primary");
          return signed;
        });
  }

  /** The storage server and primary archive get the new record now; other servers get it later. */
  static void sendVolumeRecord(
      RunSteps steps, DrainPlan plan, long epoch, SignedContent signed, String step) {
    VolumeRecord record = plan.record();
    for (String server : record.archiveAndStorage(record.primary()).reversed())
      steps.sendRecordIfServerHasVolume(
          server,
          step + "/" + server,
          epoch,
          signed,
          "that %s does not need %s".formatted(plan.volume(), plan.leaving()));
  }

  private static RunInput<?> run(DrainPlan plan, DrainVolumeWorkflow.Input input) {
    String volume = plan.volume();
    return switch (plan.step()) {
      case SYNCHRONIZE -> new SynchronizeWorkflow.Input(volume, plan.to(), null, null);
      case REPLICATE -> new ReplicateWorkflow.Input(volume, plan.to(), null, null, null);
      case CHANGE_PRIMARY -> new ChangePrimaryWorkflow.Input(volume, plan.to(), input.acceptGap());
      case CHANGE_PROXIES ->
          new SetVolumeWorkflow.Input(
              volume, plan.proxies(), null, null, null, null, null, null, null, null);
      case SWITCH_TARGET -> new SwitchTargetWorkflow.Input(volume, plan.to(), input.acceptGap());
      case FULL_BACKUP -> new FullBackupWorkflow.Input(volume, null, null);
      case HASH_BACKUP -> new HashBackupWorkflow.Input(volume, null, null);
      case WAIT, LEAVE, NOTHING -> throw new IllegalArgumentException(plan.step() + " is no run");
    };
  }
}
