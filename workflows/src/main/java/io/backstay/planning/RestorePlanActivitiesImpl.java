package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RestoreInPlace;
import io.backstay.planning.PointLookup.IfUnreachable;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.Rate;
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
  private final ServerCalls calls;
  private final ServersAsked asked;

  public RestorePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.asked = new ServersAsked(context.calls());
  }

  @Override
  public RestorePlan planRestore(RestoreWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    Place to = Place.parse("target", input.to());
    long rate = Rate.bytesPerSecond(input.rateLimit());
    PointLookup.Found found =
        context.found(record, input.archive(), input.which(), IfUnreachable.ANOTHER_DOES);
    return chosen(() ->
        RestorePlan.choose(
                context.head(),
                calls.catalog(),
                record,
                found.archive(),
                found.point(),
                to.node(),
                to.path(),
                rate)
            .with(found.newer(), found.away()));
  }

  @Override
  public RestoreSourcePlan planRestoreSource(RestoreSourceWorkflow.Input input) {
    ProtectionRecord record = context.active(input.volume());
    Map<String, Optional<Reply.VolumeFacts>> storages =
        asked.answers(record.volume(), record.storages());
    chosen(() -> {
      RestoreInPlace.requireNoStandby(
          record, standby -> storages.containsKey(standby) && storages.get(standby).isEmpty());
      return record;
    });
    PointLookup.Found found =
        context.found(record, input.archive(), input.which(), IfUnreachable.IS_WAITED_FOR);
    CatalogView view = calls.catalog();
    return new RestoreSourcePlan(
        context.head(),
        record,
        found.archive(),
        view.server(found.archive()).orElseThrow().address(),
        input.which().isNewest(),
        found.point().point().gid(),
        Optional.ofNullable(view.signed().get(input.volume())));
  }
}
