package io.backstay.worker;

import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.model.RefusedException;
import io.backstay.planning.PlacementPlanActivitiesImpl;
import io.backstay.planning.PlanContext;
import io.backstay.policy.ForEachPlan;
import io.backstay.seam.Time;
import io.backstay.wire.Servers;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.temporal.failure.ApplicationFailure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The first step of a drain for a volume (rule R9).
 *
 * @param step description of the step; null if the volume cannot move
 * @param problem reason why it cannot move; null if it can
 */
public record DrainPreview(String volume, @Nullable String step, @Nullable String problem) {
  /** Queries all servers without changing anything. */
  public static List<DrainPreview> of(Servers servers, Time time, DrainWorkflow.Input input)
      throws RefusedException {
    var planner =
        new PlacementPlanActivitiesImpl(
            new PlanContext(new ServerCalls(servers, time), () -> false, time));
    List<DrainPreview> previews = new ArrayList<>();
    try {
      for (ForEachPlan.Each each : planner.planDrain(input).runs())
        previews.add(of(planner, each, input));
    } catch (ApplicationFailure e) {
      throw new RefusedException(RefusalFailure.refusal(e).orElseThrow(() -> e));
    }
    return previews;
  }

  private static DrainPreview of(
      PlacementPlanActivitiesImpl planner, ForEachPlan.Each each, DrainWorkflow.Input input) {
    String to = (String) each.input().get("to");
    var created =
        new DrainVolumeWorkflow.Input(each.volume(), input.server(), to, input.acceptGap());
    try {
      return new DrainPreview(each.volume(), planner.planDrainVolume(created).words(), null);
    } catch (ApplicationFailure e) {
      String problem =
          RefusalFailure.refusal(e)
              .map(refusal -> "%s. Next: %s".formatted(refusal.found(), refusal.next()))
              .orElse(e.getOriginalMessage());
      return new DrainPreview(each.volume(), null, problem);
    }
  }
}
