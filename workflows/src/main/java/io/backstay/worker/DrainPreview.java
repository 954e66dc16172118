package io.backstay.worker;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.BackstayException;
import io.backstay.planning.PlacementPlanActivitiesImpl;
import io.backstay.planning.PlanContext;
import io.backstay.platform.Env;
import io.backstay.policy.ForEachPlan;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.temporal.failure.ApplicationFailure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The first step of a drain for a volume.
 *
 * @param step description of the step; null if the volume cannot move
 * @param problem reason why it cannot move; null if it can
 */
public record DrainPreview(String volume, @Nullable String step, @Nullable String problem) {
  /** Queries all servers without changing anything. */
  public static List<DrainPreview> of(ServerRpc servers, Env env, DrainWorkflow.Input input)
      throws BackstayException {
    var planner =
        new PlacementPlanActivitiesImpl(
            new PlanContext(new ActivityRpcClient(servers, env), () -> false, env));
    List<DrainPreview> previews = new ArrayList<>();
    try {
      for (ForEachPlan.ChildSpec childSpec : planner.planDrain(input).runs())
        previews.add(of(planner, childSpec, input));
    } catch (ApplicationFailure e) {
      throw new BackstayException(ApplicationFailures.extractErrorInfo(e).orElseThrow(() -> e));
    }
    return previews;
  }

  private static DrainPreview of(
      PlacementPlanActivitiesImpl planner,
      ForEachPlan.ChildSpec childSpec,
      DrainWorkflow.Input input) {
    String to = (String) childSpec.input().get("to");
    var created =
        new DrainVolumeWorkflow.Input(childSpec.volume(), input.server(), to, input.acceptGap());
    try {
      return new DrainPreview(
          childSpec.volume(), planner.planDrainVolume(created).description(), null);
    } catch (ApplicationFailure e) {
      String problem =
          ApplicationFailures.extractErrorInfo(e)
              .map(error -> "%s. Next: %s".formatted(error.found(), error.next()))
              .orElse(e.getOriginalMessage());
      return new DrainPreview(childSpec.volume(), null, problem);
    }
  }
}
