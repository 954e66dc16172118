package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.VolumeRecord;
import io.backstay.planning.PointLookup.UnreachablePolicy;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.restore.RestorePlan;
import io.backstay.workflow.restore.RestorePlanActivities;
import io.backstay.workflow.restore.RestoreSourcePlan;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.util.Map;
import java.util.Optional;

/** Queries the servers to choose the restore point and the archive that a restore reads. */
public final class RestorePlanActivitiesImpl implements RestorePlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  public RestorePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.queries = new ServerQueries(context.calls());
  }

  @Override
  public RestorePlan planRestore(RestoreWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    HostPath to = HostPath.parse("target", input.to());
    long rate = RateParser.parse(input.rateLimit());
    PointLookup.Result result =
        context.resolvePoint(
            record, input.archive(), input.pointSelector(), UnreachablePolicy.USE_ANOTHER);
    return planOrFail(() ->
        RestorePlan.choose(
                context.head(),
                calls.fetchCatalog(),
                record,
                result.archive(),
                result.point(),
                to.host(),
                to.path(),
                rate)
            .withSourceWarnings(result.newer(), result.unreachable()));
  }

  @Override
  public RestoreSourcePlan planRestoreSource(RestoreSourceWorkflow.Input input) {
    VolumeRecord record = context.requireActiveVolume(input.volume());
    Map<String, Optional<Reply.VolumeInfo>> storages =
        queries.volumeInfoIfReachable(record.volume(), record.storages());
    planOrFail(() -> {
      RestoreInPlaceRequest.requireNoStandby(
          record, standby -> storages.containsKey(standby) && storages.get(standby).isEmpty());
      return record;
    });
    PointLookup.Result result =
        context.resolvePoint(
            record, input.archive(), input.pointSelector(), UnreachablePolicy.WAIT);
    CatalogView view = calls.fetchCatalog();
    return new RestoreSourcePlan(
        context.head(),
        record,
        result.archive(),
        view.findServer(result.archive()).orElseThrow().address(),
        input.pointSelector().isNewest(),
        result.point().point().gid(),
        Optional.ofNullable(view.signed().get(input.volume())));
  }
}
