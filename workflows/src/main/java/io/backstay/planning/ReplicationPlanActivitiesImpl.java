package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RateParser;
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
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  public ReplicationPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.queries = new ServerQueries(context.calls());
  }

  @Override
  public ReplicatePlan planReplicate(ReplicateWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    if (context.bucketPlanner().isBucketName(input.archive()))
      return planOrFail(() -> context.bucketPlanner().planFetch(record, input));
    if (input.point() != null)
      throw ApplicationFailures.of(
          ErrorInfo.of(
                  ErrorCode.BAD_INPUT,
                  "a single point can be chosen only when fetching from a bucket")
              .next("omit the point, or name the bucket with --archive"));
    if (context.bucketPlanner().isBucketName(input.to()))
      return planOrFail(() -> context.bucketPlanner().planUpload(record, input));
    CatalogView view = calls.fetchCatalog();
    Optional<String> from = Optional.ofNullable(input.archive());
    String source = context.chooseArchive(record, input.archive());
    long rate = RateParser.parse(input.rateLimit());
    // Validates the name before contacting the server.
    Optional<String> seedHost = input.seedPath().flatMap(HostPath::host);
    planOrFail(() -> ReplicatePlan.resolveDestination(view, input.to(), seedHost));
    Map<String, Reply.VolumeInfo> info =
        queries.volumeInfo(input.volume(), List.of(source, input.to()));
    return planOrFail(
        () -> ReplicatePlan.choose(context.head(), view, record, from, input.to(), rate, info));
  }

  @Override
  public SynchronizePlan planSynchronize(SynchronizeWorkflow.Input input) {
    VolumeRecord record = context.requireActiveVolume(input.volume());
    return planOrFail(() ->
        SynchronizePlan.planStartOrStop(
            context.head(), calls.fetchCatalog(), record, input.archive(), input.stop()));
  }
}
