package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.VolumeKind;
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
  private final ServerCalls calls;
  private final ServersAsked asked;

  public PlacementPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.asked = new ServersAsked(context.calls());
  }

  @Override
  public ForEachPlan planDrain(DrainWorkflow.Input input) {
    return chosen(() -> new DrainPlanner(calls).drain(context.head(), input));
  }

  @Override
  public DrainPlan planDrainVolume(DrainVolumeWorkflow.Input input) {
    return chosen(() -> new DrainPlanner(calls).drainVolume(context.head(), input));
  }

  @Override
  public NewCopiesPlan planNewCopies(NewCopiesWorkflow.Input input) {
    return new NewCopyPlanner(calls).newCopies(context.head(), input);
  }

  @Override
  public NewCopyPlan planNewCopy(NewCopyWorkflow.Input input) {
    return new NewCopyPlanner(calls).newCopy(context.head(), input);
  }

  @Override
  public ChangePrimaryPlan planChangePrimary(ChangePrimaryWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    chosen(() -> {
      ChangePrimaryPlan.requireCopy(calls.catalog(), record, input.to());
      return record;
    });
    Map<String, Reply.VolumeFacts> facts =
        asked.facts(input.volume(), record.archiveAndStorage(input.to()));
    // The storage server knows what is in the log. Other servers may be unreachable, which may be
    // the reason for this change.
    if (record.kind() == VolumeKind.PLAIN && !input.acceptGap())
      asked
          .answers(input.volume(), record.copiesBut(input.to()))
          .forEach((server, answer) -> answer.ifPresent(one -> facts.put(server, one)));
    ChangePrimaryPlan plan =
        chosen(() ->
            ChangePrimaryPlan.choose(context.head(), record, input.to(), facts, input.acceptGap()));
    return input.failover() == null ? plan : plan.temporary(record);
  }
}
