package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;

/** The steps that enlarge a volume. The run must hold a reservation. For workflow code only. */
public final class ResizeSteps {
  private final RunSteps steps;

  public ResizeSteps(RunSteps steps) {
    this.steps = steps;
  }

  /**
   * @param step unique name among the operations of this run
   */
  public void run(ResizePlan plan, String step, long epoch) {
    if (plan.servers().isEmpty()) return;
    SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
    for (String server : plan.servers()) {
      OperationRequest request =
          steps.newOperationRequest(server, step + "/" + server, epoch, new Work.Resize(signed));
      String description = "resizing %s at %s".formatted(plan.volume(), server);
      steps.executeOperation(request, description, WorkResult.VolumeResized.class);
    }
  }
}
