package io.backstay.workflow.vm;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.VmRestoreActivities;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.VmInfo;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.RunSteps;
import java.util.Optional;

/** The storage server does the work, and removes the copy even if this run is lost. */
public final class VmDrillWorkflowImpl implements VmDrillWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RESTORE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    VmRestorePlan plan =
        steps.runPlanActivity(
            VmRestorePlanActivities.class,
            planner -> planner.planVm(input.volume(), input.storage()));
    VmRestoreRequest request =
        VmRestoreRequest.builder()
            .volume(input.volume())
            .storage(plan.storage())
            .purpose(VmRestoreRequest.Purpose.REHEARSAL)
            .directory(Optional.ofNullable(input.directory()))
            .timeout(Optional.ofNullable(input.timeout()).map(DurationParser::parse))
            .build();
    VmRestoreSteps vm = new VmRestoreSteps(steps, plan);
    Result result =
        Boolean.TRUE.equals(input.checkOnly())
            ? check(plan, request, input.grant())
            : vm.withPreparedVm(
                request, input.grant(), preview -> boot(vm, request.sourceVolumePrefix(), preview));
    steps.progressLog().finish();
    return result;
  }

  private Result check(VmRestorePlan plan, VmRestoreRequest request, String grant) {
    SignedContent access = VmRestoreSteps.requireAccess(grant);
    VmRestorePreview preview =
        steps.call(
            VmRestoreActivities.class,
            "checking " + plan.host(),
            vms -> vms.checkStandby(plan.storage(), request.volume(), access));
    return new Result(
        request.sourceVolumePrefix(), plan.host(), preview.time(), 0, preview.warnings());
  }

  private static Result boot(VmRestoreSteps vmSteps, String vm, VmRestorePreview preview) {
    String host = vmSteps.plan().host();
    VmInfo.BootRehearsalResult outcome =
        vmSteps
            .launch(preview.vm(), "waiting for the guest to boot on " + host, 0)
            .rehearsal()
            .orElseThrow(() ->
                ApplicationFailures.of(
                    ErrorInfo.of(ErrorCode.CANCELLED, "the drill was cancelled")));
    String attempted = "boot %s as of %s".formatted(vm, preview.time());
    String screen =
        outcome
            .screenshot()
            .map(file -> "; its screen is in %s:%s".formatted(host, file))
            .orElse("");
    return switch (outcome.outcome()) {
      case BOOTED -> new Result(vm, host, preview.time(), outcome.seconds(), preview.warnings());
      case UNCONFIRMED ->
          throw ApplicationFailures.of(
              ErrorInfo.of(ErrorCode.NOT_CONFIRMED, "started, not confirmed")
                  .attempted(attempted)
                  .found("the VM has no guest agent" + screen)
                  .next(
                      "look at the screenshot. For automatic checks, give the VM an agent channel and install qemu-guest-agent"));
      case FAILED ->
          throw ApplicationFailures.of(
              ErrorInfo.of(ErrorCode.VERIFICATION_FAILED, "the guest did not boot")
                  .attempted(attempted)
                  .found(
                      "its agent had not answered after %d s%s"
                          .formatted(Math.round(outcome.seconds()), screen))
                  .next(
                      "look at the screenshot, and check that the original boots and runs qemu-guest-agent; a slow guest needs a longer --timeout"));
    };
  }
}
