package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.verification.ScrubPlan;
import io.backstay.workflow.verification.VerificationPlanActivities;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/** Queries the servers to choose the copies that a full verification reads. */
public final class VerificationPlanActivitiesImpl implements VerificationPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public VerificationPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public ScrubPlan planScrub(VerifyAllWorkflow.Input input) {
    Optional<String> archive = Optional.ofNullable(input.archive());
    ScrubPlan plan =
        planOrFail(
            () -> ScrubPlan.choose(context.head(), calls.fetchCatalog(), input.volume(), archive));
    Set<String> pools = new HashSet<>();
    if (input.coversAllVolumes())
      calls
          .callAllReachable(plan.archives(), new Command.DescribeServer(), Reply.ServerInfo.class)
          .forEach((name, info) -> info.pool().ifPresent(_ -> pools.add(name)));
    var which =
        input.coversAllVolumes()
            ? new Command.ListVolumes()
            : new Command.ListVolumes(input.volume());
    return plan.withSizes(
        calls.callAllReachable(plan.archives(), which, Reply.Volumes.class), pools);
  }
}
