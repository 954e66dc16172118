package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchivePlan;
import io.backstay.policy.PointPlan;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.PointSelector;

/** Queries the servers to choose the archive and the restore point that a run uses. */
public final class PointPlanActivitiesImpl implements PointPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public PointPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public ArchivePlan planArchive(String volume, String archive) {
    VolumeRecord record = calls.lookUpVolume(volume);
    if (context.bucketPlanner().isBucketName(archive))
      return planOrFail(() -> context.bucketPlanner().planArchive(record, archive));
    return new ArchivePlan(context.head(), volume, context.chooseArchive(record, archive));
  }

  @Override
  public PointPlan planPoint(String volume, String archive, PointSelector which) {
    VolumeRecord record = calls.lookUpVolume(volume);
    if (context.bucketPlanner().isBucketName(archive))
      return planOrFail(() -> context.bucketPlanner().planPoint(record, archive, which));
    String from = context.chooseArchive(record, archive);
    return PointPlan.of(
        context.head(),
        volume,
        from,
        new PointLookup(calls).resolve(from, volume, which.toQuery(record)));
  }
}
