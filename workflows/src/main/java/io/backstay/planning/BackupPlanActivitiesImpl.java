package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.backup.BackupPlanActivities;
import io.backstay.workflow.backup.CloseGapWorkflow;
import io.backstay.workflow.backup.CloseGapWorkflow.GapState;
import io.backstay.workflow.backup.FullBackupPlan;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.MultiVolumeSnapshotPlan;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflow;
import io.backstay.workflow.backup.SnapshotPlan;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.volume.ResizePlan;
import java.util.List;
import java.util.Optional;

/** Queries the servers to choose the servers that take part in a backup or snapshot. */
public final class BackupPlanActivitiesImpl implements BackupPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  public BackupPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.queries = new ServerQueries(context.calls());
  }

  @Override
  public FullBackupPlan planFullBackup(FullBackupWorkflow.Input input) {
    return backup(input.volume(), input.archive(), input.rateLimit());
  }

  @Override
  public FullBackupPlan planHashBackup(HashBackupWorkflow.Input input) {
    return backup(input.volume(), input.archive(), input.rateLimit());
  }

  @Override
  public SnapshotPlan planSnapshot(SnapshotWorkflow.Input input) {
    VolumeRecord record = context.requireActiveVolume(input.volume());
    return planOrFail(() -> SnapshotPlan.choose(context.head(), record));
  }

  @Override
  public MultiVolumeSnapshotPlan planMultiVolumeSnapshot(MultiVolumeSnapshotWorkflow.Input input) {
    List<VolumeRecord> records =
        input.volumeNames().stream().map(context::requireActiveVolume).toList();
    return planOrFail(
        () -> MultiVolumeSnapshotPlan.choose(context.head(), input.volume(), records));
  }

  @Override
  public GapState checkGap(CloseGapWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    return calls
        .call(record.storage(), new Command.ListVolumes(input.volume()), Reply.Volumes.class)
        .find(input.volume())
        .filter(
            info -> CloseGapWorkflow.Input.forCurrentGap(record, info).equals(Optional.of(input)))
        .map(info -> info.running().isEmpty() ? GapState.OPEN : GapState.BUSY)
        .orElse(GapState.CLOSED);
  }

  private FullBackupPlan backup(String volume, String archive, String rateLimit) {
    VolumeRecord record = context.requireActiveVolume(volume);
    long rate = RateParser.parse(rateLimit);
    FullBackupPlan plan =
        planOrFail(() ->
            FullBackupPlan.choose(
                context.head(), calls.fetchCatalog(), record, Optional.ofNullable(archive), rate));
    return plan.withResizePlan(growth(record, plan.archive()));
  }

  private Optional<ResizePlan> growth(VolumeRecord record, String archive) {
    if (record.kind() != VolumeKind.PLAIN || !record.source().canAutoGrow())
      return Optional.empty();
    List<String> servers = List.of(archive, record.storage());
    Reply.DeviceFound source =
        queries.inspectDevice(record.storage(), record.device(), Optional.empty());
    return ResizePlan.forGrownSource(
        context.head(), record, servers, source, queries.volumeInfo(record.volume(), servers));
  }
}
