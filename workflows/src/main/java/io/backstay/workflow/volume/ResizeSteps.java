package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;

/** The steps that enlarge a volume. The run must hold a reservation. For workflow code only. */
public record ResizeSteps(RunSteps steps) {
  /**
   * @param step unique name among the operations of this run
   */
  public void run(ResizePlan plan, String step, long epoch) {
    if (plan.servers().isEmpty()) return;
    Signed signed = steps.writeRecord(epoch, plan.record());
    for (String server : plan.servers()) {
      Order order = steps.order(server, step + "/" + server, epoch, new Work.Resize(signed));
      String doing = "resizing %s at %s".formatted(plan.volume(), server);
      steps.carryOut(order, doing, WorkResult.VolumeResized.class);
    }
  }
}
