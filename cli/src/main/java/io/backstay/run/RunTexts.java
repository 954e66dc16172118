package io.backstay.run;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.administration.AddVolumeCommand;
import io.backstay.administration.ClearVolumeCommand;
import io.backstay.administration.DrainCommand;
import io.backstay.administration.SetVolumeCommand;
import io.backstay.administration.StandbyCommands;
import io.backstay.administration.TargetCommands;
import io.backstay.administration.UndeleteCommand;
import io.backstay.administration.VolumeCommands;
import io.backstay.doctor.RecoverCommand;
import io.backstay.drill.RestoreDrills;
import io.backstay.point.ApplyCommand;
import io.backstay.point.BackupCommands;
import io.backstay.point.HealCommand;
import io.backstay.point.InPlaceRestore;
import io.backstay.point.MergeCommand;
import io.backstay.point.PointCommands;
import io.backstay.point.PrimaryCommands;
import io.backstay.point.ReplicateCommand;
import io.backstay.point.RestoreCommand;
import io.backstay.point.RetainCommand;
import io.backstay.point.SetRetentionCommand;
import io.backstay.point.SnapshotCommands;
import io.backstay.point.SynchronizeCommand;
import io.backstay.point.VerifyCommand;
import io.backstay.raft.InPlaceRecovery;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The result of a completed run as text: the same text as that of the command that started the run.
 */
final class RunTexts {
  /** Fields that are shown elsewhere, or are of no use to people. */
  private static final Set<String> IDS = Set.of("workflowId", "runId", "grant");

  private RunTexts() {}

  /**
   * @param result including the ids of the run
   */
  static String of(String workflowType, JsonNode input, ObjectNode result) {
    return switch (workflowType) {
      case "AddVolume" -> AddVolumeCommand.text(result);
      case "Apply" -> ApplyCommand.text(result);
      case "ChangePrimary" -> PrimaryCommands.Set.text(result);
      case "ChangeStandby" -> StandbyCommands.text(result);
      case "ClearVolume" ->
          ClearVolumeCommand.text(result, input.path("deleteData").asBoolean(false));
      case "DeletePoint" -> PointCommands.Delete.text(result);
      case "Drain" -> DrainCommand.text(result);
      case "FullBackup" -> BackupCommands.Full.text(result);
      case "HashBackup" -> BackupCommands.Hash.text(result);
      case "Heal" -> HealCommand.text(result);
      case "Merge" -> MergeCommand.text(result);
      case "Recover" -> RecoverCommand.text(result);
      case "RecoverRaft" -> InPlaceRecovery.text(result);
      case "Replicate" -> ReplicateCommand.text(result);
      case "Resize" -> VolumeCommands.Resize.text(result);
      case "Restore" -> RestoreCommand.text(result);
      case "RestoreDrill" -> RestoreDrills.text(result);
      case "RestoreSource" -> InPlaceRestore.text(result);
      case "Retain" -> RetainCommand.text(result);
      case "SetRetention" -> SetRetentionCommand.text(result);
      case "SetVolume" -> SetVolumeCommand.text(result);
      case "Snapshot" -> SnapshotCommands.Take.text(result);
      case "SwitchTarget" -> TargetCommands.Set.text(result);
      case "Synchronize" -> SynchronizeCommand.text(result);
      case "Undelete" -> UndeleteCommand.text(result);
      case "VerifyRestore" -> VerifyCommand.text(result);
      case "VerifySource" -> VerifyCommand.sourceText(result);
      default -> "%s completed: %s".formatted(result.path("workflowId").asText(), fields(result));
    };
  }

  /** Such as "volume vol0, rateLimit 100MiB/s". Signatures are left out. */
  static String fields(JsonNode object) {
    return object
        .propertyStream()
        .filter(field -> !IDS.contains(field.getKey()) && !field.getValue().isNull())
        .map(field -> field.getKey() + " " + value(field.getValue()))
        .collect(Collectors.joining(", "));
  }

  private static String value(JsonNode value) {
    if (value.isObject()) return "(" + fields(value) + ")";
    if (!value.isArray()) return value.asText();
    return value.isEmpty()
        ? "none"
        : value.valueStream().map(RunTexts::value).collect(Collectors.joining(" "));
  }
}
