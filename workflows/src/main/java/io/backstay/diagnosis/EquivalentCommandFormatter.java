package io.backstay.diagnosis;

import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.util.Locale;

final class EquivalentCommandFormatter {
  private EquivalentCommandFormatter() {}

  static String format(RunInput<?> run) {
    return "backstay "
        + switch (run) {
          case AddVolumeWorkflow.Input input -> add(input);
          case SetVolumeWorkflow.Input input ->
              "volume set "
                  + input.volume()
                  + option("--on-log-full", input.onLogFull())
                  + option("--release-on", input.releaseOn());
          case ResizeWorkflow.Input input ->
              "volume resize %s --size %d".formatted(input.volume(), input.sizeBytes());
          case ChangeStandbyWorkflow.Input input ->
              "volume standby %s %s --server %s%s"
                  .formatted(
                      input.remove() ? "remove" : "add",
                      input.volume(),
                      input.storage(),
                      input.gone() ? " --gone" : "");
          case SwitchTargetWorkflow.Input input ->
              "volume standby promote %s %s --yes".formatted(input.volume(), input.to());
          case ReplicateWorkflow.Input input ->
              "replicate %s --to %s%s"
                  .formatted(input.volume(), input.to(), option("--archive", input.archive()));
          case ChangePrimaryWorkflow.Input input ->
              "replica promote %s %s%s"
                  .formatted(input.volume(), input.to(), input.acceptGap() ? " --accept-gap" : "");
          case SynchronizeWorkflow.Input input ->
              "synchronize %s --archive %s%s"
                  .formatted(input.volume(), input.archive(), input.stop() ? " --stop" : "");
          case HashBackupWorkflow.Input input ->
              "backup hash " + input.volume() + option("--archive", input.archive());
          case FullBackupWorkflow.Input input ->
              "backup full " + input.volume() + option("--archive", input.archive());
          case HealWorkflow.Input input ->
              "repair start " + input.volume() + option("--archive", input.archive());
          case RestoreSourceWorkflow.Input input ->
              "restore %s --in-place%s"
                  .formatted(input.volume(), option("--archive", input.archive()));
          case RestoreWorkflow.Input input ->
              "restore %s%s%s"
                  .formatted(
                      input.volume(),
                      option("--to", input.to()),
                      option("--archive", input.archive()));
          case SetRetentionWorkflow.Input input ->
              "retention set %s%s %s"
                  .formatted(
                      input.volume(),
                      option("--archive", input.archive()),
                      CopyRetention.formatOptions(input.policy()));
          case SnapshotWorkflow.Input input -> "snapshot take " + input.volume();
          case RestoreDrillWorkflow.Input input ->
              "drill restore --volume " + input.volume() + option("--archive", input.archive());
          case VerifyAllWorkflow.Input input ->
              "verify --full" + option("--archive", input.archive());
          case VerifyRestoreWorkflow.Input input ->
              "verify " + input.volume() + option("--archive", input.archive());
          case VerifySourceWorkflow.Input input -> "verify %s --source".formatted(input.volume());
          default -> throw new IllegalArgumentException(run.workflowType() + " repairs nothing");
        };
  }

  private static String add(AddVolumeWorkflow.Input run) {
    return "volume add %s --kind %s%s%s%s --server %s --archive %s"
        .formatted(
            run.volume(),
            run.kind().externalName(),
            option("--size", run.sizeBytes()),
            option("--device", run.device()),
            option("--log", run.log()),
            run.storage(),
            String.join(",", run.archives()));
  }

  private static String option(String name, Object value) {
    if (value == null) return "";
    String word = value instanceof Enum<?> ? value.toString().toLowerCase(Locale.ROOT) : "" + value;
    return " %s %s".formatted(name, quote(word));
  }

  static String quote(String path) {
    return path.matches("[\\w/.:=+,@-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
  }
}
