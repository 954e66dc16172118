package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.VolumeKind;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.backup.BackupPlanActivities;
import io.backstay.workflow.backup.CloseGapWorkflow;
import io.backstay.workflow.backup.CloseGapWorkflow.GapState;
import io.backstay.workflow.backup.CommonSnapshotPlan;
import io.backstay.workflow.backup.CommonSnapshotWorkflow;
import io.backstay.workflow.backup.FullBackupPlan;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotPlan;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.core.Rate;
import io.backstay.workflow.volume.ResizePlan;
import java.util.List;
import java.util.Optional;

/** Queries the servers to choose the servers that take part in a backup or snapshot. */
public final class BackupPlanActivitiesImpl implements BackupPlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;
  private final ServersAsked asked;

  public BackupPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.asked = new ServersAsked(context.calls());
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
    ProtectionRecord record = context.active(input.volume());
    return chosen(() -> SnapshotPlan.choose(context.head(), record));
  }

  @Override
  public CommonSnapshotPlan planCommonSnapshot(CommonSnapshotWorkflow.Input input) {
    List<ProtectionRecord> records = input.names().stream().map(context::active).toList();
    return chosen(() -> CommonSnapshotPlan.choose(context.head(), input.volume(), records));
  }

  @Override
  public GapState checkGap(CloseGapWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    return calls
        .ask(record.storage(), new Command.ListVolumes(input.volume()), Reply.Volumes.class)
        .find(input.volume())
        .filter(facts -> CloseGapWorkflow.Input.of(record, facts).equals(Optional.of(input)))
        .map(facts -> facts.running().isEmpty() ? GapState.OPEN : GapState.BUSY)
        .orElse(GapState.CLOSED);
  }

  private FullBackupPlan backup(String volume, String archive, String rateLimit) {
    ProtectionRecord record = context.active(volume);
    long rate = Rate.bytesPerSecond(rateLimit);
    FullBackupPlan plan =
        chosen(() ->
            FullBackupPlan.choose(
                context.head(), calls.catalog(), record, Optional.ofNullable(archive), rate));
    return plan.after(growth(record, plan.archive()));
  }

  private Optional<ResizePlan> growth(ProtectionRecord record, String archive) {
    if (record.kind() != VolumeKind.PLAIN || !record.source().mayGrow()) return Optional.empty();
    List<String> servers = List.of(archive, record.storage());
    Reply.DeviceFound source = asked.device(record.storage(), record.device(), Optional.empty());
    return ResizePlan.following(
        context.head(), record, servers, source, asked.facts(record.volume(), servers));
  }
}
