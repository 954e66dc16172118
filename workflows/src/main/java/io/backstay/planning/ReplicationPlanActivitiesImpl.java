package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.Rate;
import io.backstay.workflow.replication.ReplicatePlan;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.ReplicationPlanActivities;
import io.backstay.workflow.replication.SynchronizePlan;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Queries the servers to choose the source and destination of a replication. */
public final class ReplicationPlanActivitiesImpl implements ReplicationPlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;
  private final ServersAsked asked;

  public ReplicationPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.asked = new ServersAsked(context.calls());
  }

  @Override
  public ReplicatePlan planReplicate(ReplicateWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    if (context.buckets().isFor(input.archive()))
      return chosen(() -> context.buckets().fetch(record, input));
    if (input.point() != null)
      throw RefusalFailure.of(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "a single point can be chosen only when fetching from a bucket")
              .next("omit the point, or name the bucket with --archive"));
    if (context.buckets().isFor(input.to()))
      return chosen(() -> context.buckets().upload(record, input));
    CatalogView view = calls.catalog();
    Optional<String> from = Optional.ofNullable(input.archive());
    String source = context.archive(record, input.archive());
    long rate = Rate.bytesPerSecond(input.rateLimit());
    // Validates the name before contacting the server.
    Optional<String> seedNode = input.seedPlace().flatMap(Place::node);
    chosen(() -> ReplicatePlan.target(view, input.to(), seedNode));
    Map<String, Reply.VolumeFacts> facts = asked.facts(input.volume(), List.of(source, input.to()));
    return chosen(
        () -> ReplicatePlan.choose(context.head(), view, record, from, input.to(), rate, facts));
  }

  @Override
  public SynchronizePlan planSynchronize(SynchronizeWorkflow.Input input) {
    ProtectionRecord record = context.active(input.volume());
    return chosen(() ->
        SynchronizePlan.choose(
            context.head(), calls.catalog(), record, input.archive(), input.stop()));
  }
}
