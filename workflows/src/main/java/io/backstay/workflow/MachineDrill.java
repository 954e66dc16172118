package io.backstay.workflow;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.policy.MachinePlan;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Rehearses the restore of a virtual machine (rule V17): boots a copy without a network from the
 * newest moment, waits for its guest agent, and removes the copy. Completes only if the agent
 * answered.
 */
@WorkflowInterface
public interface MachineDrill extends Run {

  /**
   * @param volume the volume of the VM's definition
   * @param storage the server on whose host the copy runs; null for the VM's own
   * @param directory for the copy's temporary files; null for the default
   * @param timeout how long to wait for the guest, see {@link Span}; null for 10 minutes, or for 1
   *     minute if the VM has no agent
   * @param grant see {@link Grants}: a signed {@link io.backstay.model.MachineAccess}
   */
  record Input(String volume, String storage, String directory, String timeout, String grant)
      implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (storage != null) Names.require("server", storage);
      if (directory != null) Place.parse("directory", directory);
      if (timeout != null) Span.parse(timeout);
      Grants.decode(grant);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.RESTORE;
    }

    @Override
    public String workflowId() {
      return "machine-drill/" + MachineVolumes.prefixOf(volume);
    }

    @Override
    public String summary() {
      return "restore drill for the VM " + MachineVolumes.prefixOf(volume);
    }
  }

  /**
   * @param time the moment that was booted
   * @param seconds from the start of the copy until its agent answered
   * @param warnings how the copy differed from the original, for people
   */
  record Result(String vm, String host, Instant time, double seconds, List<String> warnings) {}

  @WorkflowMethod(name = "MachineDrill")
  Result run(Input input);

  /** The storage server does the work, and removes the copy even if this run is lost. */
  final class Workflow extends StepwiseRun implements MachineDrill {
    public Workflow() {
      super(OperationKind.RESTORE);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      MachinePlan plan = steps.plan(choices -> choices.machine(input.volume(), input.storage()));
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
}
