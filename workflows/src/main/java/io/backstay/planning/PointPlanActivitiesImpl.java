package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.ArchivePlan;
import io.backstay.policy.PointPlan;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.WhichPoint;

/** Queries the servers to choose the archive and the restore point that a run uses. */
public final class PointPlanActivitiesImpl implements PointPlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;

  public PointPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public ArchivePlan planArchive(String volume, String archive) {
    ProtectionRecord record = calls.volume(volume);
    if (context.buckets().isFor(archive))
      return chosen(() -> context.buckets().archive(record, archive));
    return new ArchivePlan(context.head(), volume, context.archive(record, archive));
  }

  @Override
  public PointPlan planPoint(String volume, String archive, WhichPoint which) {
    ProtectionRecord record = calls.volume(volume);
    if (context.buckets().isFor(archive))
      return chosen(() -> context.buckets().point(record, archive, which));
    String from = context.archive(record, archive);
    return PointPlan.of(
        context.head(),
        volume,
        from,
        new PointLookup(calls).find(from, volume, which.wanted(record)));
  }
}
