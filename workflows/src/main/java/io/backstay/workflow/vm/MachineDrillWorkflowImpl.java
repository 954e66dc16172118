package io.backstay.workflow.vm;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.core.Span;
import java.util.Optional;

/** The storage server does the work, and removes the copy even if this run is lost. */
public final class MachineDrillWorkflowImpl implements MachineDrillWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RESTORE);

  @Override
  public Result run(Input input) {
    steps.begin(input);
    MachinePlan plan =
        steps.plan(
            VmPlanActivities.class,
            planner -> planner.planMachine(input.volume(), input.storage()));
    MachineOrder order =
        MachineOrder.builder()
            .volume(input.volume())
            .storage(plan.storage())
            .purpose(MachineOrder.Purpose.REHEARSAL)
            .directory(Optional.ofNullable(input.directory()))
            .patience(Optional.ofNullable(input.timeout()).map(Span::parse))
            .build();
    MachineSteps machine = new MachineSteps(steps, plan);
    Result result =
        machine.prepared(order, input.grant(), preview -> boot(machine, order.prefix(), preview));
    steps.notes().over();
    return result;
  }

  private static Result boot(MachineSteps machine, String vm, MachinePreview preview) {
    String host = machine.plan().host();
    MachineFacts.Rehearsal outcome =
        machine
            .launch(preview.vm(), "waiting for the guest to boot on " + host, 0)
            .rehearsal()
            .orElseThrow(() ->
                RefusalFailure.of(Refusal.of(RefusalCode.CANCELLED, "the drill was cancelled")));
    String attempted = "boot %s as of %s".formatted(vm, preview.time());
    String screen =
        outcome
            .screenshot()
            .map(file -> "; its screen is in %s:%s".formatted(host, file))
            .orElse("");
    return switch (outcome.outcome()) {
      case BOOTED -> new Result(vm, host, preview.time(), outcome.seconds(), preview.warnings());
      case UNCONFIRMED ->
          throw RefusalFailure.of(
              Refusal.of(RefusalCode.NOT_CONFIRMED, "started, not confirmed")
                  .attempted(attempted)
                  .found("the VM has no guest agent" + screen)
                  .next(
                      "look at the screenshot. For automatic checks, give the VM an agent channel and install qemu-guest-agent"));
      case FAILED ->
          throw RefusalFailure.of(
              Refusal.of(RefusalCode.VERIFICATION_FAILED, "the guest did not boot")
                  .attempted(attempted)
                  .found(
                      "its agent had not answered after %d s%s"
                          .formatted(Math.round(outcome.seconds()), screen))
                  .next(
                      "look at the screenshot, and check that the original boots and runs qemu-guest-agent; a slow guest needs a longer --timeout"));
    };
  }
}
