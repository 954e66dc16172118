package io.backstay.workflow.vm;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.VmRestoreActivities;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.PollTimer;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.TemporalFailure;
import java.time.Duration;
import java.util.function.Function;

/**
 * The steps that the restore and the rehearsal of a virtual machine share. For workflow code only.
 */
final class VmRestoreSteps {
  private static final Duration POLL_INTERVAL_MIN = Duration.ofSeconds(1);

  /** Somebody is waiting for the VM, so polling may add at most 5% to the time. */
  private static final int POLL_DIVISOR = 20;

  private final RunSteps steps;
  private final VmRestorePlan plan;

  VmRestoreSteps(RunSteps steps, VmRestorePlan plan) {
    this.steps = steps;
    this.plan = plan;
  }

  VmRestorePlan plan() {
    return plan;
  }

  /**
   * Prepares the order and does the work. If the work fails, the server deletes what it prepared.
   */
  <R> R withPreparedVm(
      VmRestoreRequest request, String access, Function<VmRestorePreview, R> work) {
    SignedContent signed = requireAccess(access);
    String description = "choosing the moment and checking " + plan.host();
    try {
      steps.progressLog().beginStep(description);
      VmRestorePreview preview =
          steps.call(
              VmRestoreActivities.class,
              description,
              vms -> vms.prepareVm(steps.originalRunId(), request, signed));
      steps.progressLog().recordCompletedStep("chose the moment " + preview.time());
      return work.apply(preview);
    } catch (TemporalFailure e) {
      String cleaning = "cleaning up on " + plan.host();
      steps.progressLog().beginStep(cleaning);
      steps.runUncancellable(() ->
          steps.call(
              VmRestoreActivities.class,
              cleaning,
              vms -> vms.abandonVm(steps.originalRunId(), plan.storage())));
      throw e;
    }
  }

  /**
   * Launches the prepared order, and waits until the server has finished it.
   *
   * @param started describes the step once the VM runs
   * @param totalBytes the data that is copied meanwhile
   */
  Reply.VmRestoreProgress launch(String vm, String started, long totalBytes) {
    PollTimer timer = new PollTimer(POLL_INTERVAL_MIN, POLL_DIVISOR);
    String description = "defining %s on %s".formatted(vm, plan.host());
    steps.progressLog().beginStep(description);
    while (true) {
      Reply.VmRestoreProgress progress =
          steps.call(
              VmRestoreActivities.class,
              description,
              vms -> vms.launchVm(steps.originalRunId(), plan.storage()));
      if (progress.done()) return progress;
      if (progress.started() && totalBytes > 0)
        steps
            .progressLog()
            .setProgressSlice(new RunStatus.ProgressSlice(progress.bytesDone(), 0, totalBytes));
      steps
          .progressLog()
          .beginStep(
              (progress.started() ? started : description)
                  + progress.waiting().map("; waiting: %s"::formatted).orElse(""));
      timer.sleep();
    }
  }

  static SignedContent requireAccess(String access) {
    return GrantCodec.decode(access)
        .orElseThrow(() ->
            ApplicationFailures.of(
                ErrorInfo.of(
                        ErrorCode.GRANT_REQUIRED,
                        "reading a VM's backup requires an operator's signature")
                    .next("use the backstay command, which signs the permission")));
  }
}
