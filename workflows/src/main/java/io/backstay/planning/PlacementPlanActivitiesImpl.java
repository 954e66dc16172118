package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ForEachPlan;
import io.backstay.wire.Reply;
import io.backstay.workflow.placement.ChangePrimaryPlan;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.placement.DrainPlan;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesPlan;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyPlan;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.backstay.workflow.placement.PlacementPlanActivities;
import java.util.Map;

/** Queries the servers to choose which servers hold the copies of a volume. */
public final class PlacementPlanActivitiesImpl implements PlacementPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  public PlacementPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.queries = new ServerQueries(context.calls());
  }

  @Override
  public ForEachPlan planDrain(DrainWorkflow.Input input) {
    return planOrFail(() -> new DrainPlanner(calls).planDrain(context.head(), input));
  }

  @Override
  public DrainPlan planDrainVolume(DrainVolumeWorkflow.Input input) {
    return planOrFail(() -> new DrainPlanner(calls).planDrainVolume(context.head(), input));
  }

  @Override
  public NewCopiesPlan planNewCopies(NewCopiesWorkflow.Input input) {
    return new NewCopyPlanner(calls).planNewCopies(context.head(), input);
  }

  @Override
  public NewCopyPlan planNewCopy(NewCopyWorkflow.Input input) {
    return new NewCopyPlanner(calls).planNewCopy(context.head(), input);
  }

  @Override
  public ChangePrimaryPlan planChangePrimary(ChangePrimaryWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    planOrFail(() -> {
      ChangePrimaryPlan.requireEligibleArchive(calls.fetchCatalog(), record, input.to());
      return record;
    });
    Map<String, Reply.VolumeInfo> info =
        queries.volumeInfo(input.volume(), record.archiveAndStorage(input.to()));
    // The storage server knows what is in the log. Other servers may be unreachable, which may be
    // the reason for this change.
    if (record.kind() == VolumeKind.PLAIN && !input.acceptGap())
      queries
          .volumeInfoIfReachable(input.volume(), record.allArchivesExcept(input.to()))
          .forEach((server, reply) -> reply.ifPresent(volume -> info.put(server, volume)));
    ChangePrimaryPlan plan =
        planOrFail(() ->
            ChangePrimaryPlan.choose(context.head(), record, input.to(), info, input.acceptGap()));
    return input.failover() == null ? plan : plan.asTemporaryFailover(record);
  }
}
