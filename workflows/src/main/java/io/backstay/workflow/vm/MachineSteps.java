package io.backstay.workflow.vm;

import io.backstay.activity.MachineActivities;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Signed;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.core.PollTimer;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.TemporalFailure;
import java.time.Duration;
import java.util.function.Function;

/**
 * The steps that the restore and the rehearsal of a virtual machine share. For workflow code only.
 */
record MachineSteps(RunSteps steps, MachinePlan plan) {
  private static final Duration POLL_SOONEST = Duration.ofSeconds(1);

  /** Somebody is waiting for the VM, so polling may add at most 5% to the time. */
  private static final int POLL_DIVISOR = 20;

  /**
   * Prepares the order and does the work. If the work fails, the server deletes what it prepared.
   */
  <R> R prepared(MachineOrder order, String access, Function<MachinePreview, R> work) {
    Signed signed =
        Grants.decode(access)
            .orElseThrow(() ->
                RefusalFailure.of(
                    Refusal.of(
                            RefusalCode.GRANT_REQUIRED,
                            "reading a VM's backup requires an operator's signature")
                        .next("use the backstay command, which signs the permission")));
    String doing = "choosing the moment and checking " + plan.host();
    try {
      steps.notes().at(doing);
      MachinePreview preview =
          steps.call(
              MachineActivities.class,
              doing,
              all -> all.prepareMachine(steps.originalRun(), order, signed));
      steps.notes().did("chose the moment " + preview.time());
      return work.apply(preview);
    } catch (TemporalFailure e) {
      String cleaning = "cleaning up on " + plan.host();
      steps.notes().at(cleaning);
      steps.runDetached(() ->
          steps.call(
              MachineActivities.class,
              cleaning,
              all -> all.abandonMachine(steps.originalRun(), plan.storage())));
      throw e;
    }
  }

  /**
   * Launches the prepared order, and waits until the server has finished it.
   *
   * @param started describes the step once the VM runs
   * @param totalBytes the data that is copied meanwhile
   */
  Reply.MachineProgress launch(String vm, String started, long totalBytes) {
    PollTimer timer = new PollTimer(POLL_SOONEST, POLL_DIVISOR);
    String doing = "defining %s on %s".formatted(vm, plan.host());
    steps.notes().at(doing);
    while (true) {
      Reply.MachineProgress progress =
          steps.call(
              MachineActivities.class,
              doing,
              all -> all.launchMachine(steps.originalRun(), plan.storage()));
      if (progress.done()) return progress;
      if (progress.started() && totalBytes > 0)
        steps.notes().share(new RunStatus.Share(progress.bytesDone(), 0, totalBytes));
      steps
          .notes()
          .at(
              (progress.started() ? started : doing)
                  + progress.waiting().map("; waiting: %s"::formatted).orElse(""));
      timer.sleep();
    }
  }
}
