package io.backstay.workflow.backup;

import io.backstay.model.OperationKind;
import io.backstay.workflow.backup.CloseGapWorkflow.GapState;
import io.backstay.workflow.core.DetachedRunStarter;
import io.backstay.workflow.core.PollTimer;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import java.time.Duration;

/**
 * Waits a minute, because an operator or another run may be about to start the backup. Then starts
 * it, once the volume is idle.
 */
public final class CloseGapWorkflowImpl implements CloseGapWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    steps.progressLog().beginStep("waiting to see whether another run closes the gap");
    PollTimer timer = new PollTimer(Duration.ofMinutes(1));
    GapState gap;
    do {
      timer.sleep();
      gap =
          steps.call(
              BackupPlanActivities.class, "check the gap", planner -> planner.checkGap(input));
    } while (gap == GapState.BUSY);
    boolean isStarted =
        gap == GapState.OPEN
            && DetachedRunStarter.start(new HashBackupWorkflow.Input(input.volume(), null, null));
    steps.progressLog().finish();
    return new Result(input.volume(), isStarted);
  }
}
