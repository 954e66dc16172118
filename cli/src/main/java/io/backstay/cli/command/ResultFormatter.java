package io.backstay.cli.command;

import static io.backstay.cli.terminal.UnitFormat.bytes;
import static io.backstay.cli.terminal.UnitFormat.seconds;
import static io.backstay.cli.terminal.UnitFormat.time;

import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.model.Names;
import io.backstay.model.WorkResult;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.DurationFormatter;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.workflow.backup.CloseGapWorkflow;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.DeletePointWorkflow;
import io.backstay.workflow.retention.MergeWorkflow;
import io.backstay.workflow.retention.RetainWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.vm.RestoreVmWorkflow;
import io.backstay.workflow.vm.VmDrillWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.UndeleteWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Formats the results of runs as human-readable text. */
public final class ResultFormatter {
  private ResultFormatter() {}

  /** Empty if the result type has no text format. */
  public static Optional<String> format(Object result) {
    return Optional.ofNullable(
        switch (result) {
          case AddVolumeWorkflow.Result r -> text(r);
          case ApplyWorkflow.Result r ->
              "%s: gid %d is now the oldest point on %s; %d diffs applied, %d points destroyed, %s freed, %s"
                  .formatted(
                      r.volume(),
                      r.gid(),
                      r.archive(),
                      r.diffs(),
                      r.pointsDestroyed(),
                      bytes(r.bytesFreed()),
                      seconds(r.seconds()));
          case ChangeDiskWorkflow.Result r -> PoolResultFormatter.format(r);
          case CheckObjectsWorkflow.Result r -> PoolResultFormatter.format(r);
          case ChangePrimaryWorkflow.Result r -> text(r);
          case ChangeStandbyWorkflow.Result r when r.removed() ->
              "%s: %s is no longer a standby%s"
                  .formatted(r.volume(), r.storage(), optional("; its data is in %s", r.device()));
          case ChangeStandbyWorkflow.Result r ->
              "%s: %s is now a standby, with its data in %s; the target is %s"
                  .formatted(r.volume(), r.storage(), r.device(), r.target());
          case DeleteVolumeWorkflow.Result r -> text(r, "");
          case DeletePointWorkflow.Result r when r.recoverableUntil() == null ->
              "%s: point %d destroyed, up to %s freed"
                  .formatted(r.volume(), r.gid(), bytes(r.bytesFreed()));
          case DeletePointWorkflow.Result r ->
              "%s: point %d deleted, recoverable until %s; to recover it: backstay point undelete %1$s --gid %2$d"
                  .formatted(r.volume(), r.gid(), time(r.recoverableUntil()));
          case DrainWorkflow.Result r -> text(r);
          case ForEachVolumeWorkflow.Result r -> text(r);
          case NewCopiesWorkflow.Result r -> text(r);
          case NewCopyWorkflow.Result r when r.copied() ->
              "%s: %s has a new copy".formatted(r.volume(), r.to());
          case NewCopyWorkflow.Result r ->
              "%s: no new copy was made%s".formatted(r.volume(), optional(": %s", r.waiting()));
          case FullBackupWorkflow.Result r ->
              "%s: gid %d is restorable; it contains the volume as of %s (%s read, %s sent, %s%s)"
                  .formatted(
                      r.volume(),
                      r.gid(),
                      time(r.time()),
                      bytes(r.bytesRead()),
                      bytes(r.bytesSent()),
                      r.bytesResent() == 0 ? "" : bytes(r.bytesResent()) + " of it resent, ",
                      seconds(r.seconds()));
          case HashBackupWorkflow.Result r when r.noGap() ->
              "%s: no backup was needed, because its log has no gap".formatted(r.volume());
          case HashBackupWorkflow.Result r ->
              "%s: gid %d is restorable; it contains the volume as of %s (%s compared, %s sent, %s)"
                  .formatted(
                      r.volume(),
                      r.gid(),
                      time(r.time()),
                      bytes(r.bytesCompared()),
                      bytes(r.bytesSent()),
                      seconds(r.seconds()));
          case HealWorkflow.Result r when r.healed() == 0 ->
              "%s: no damage found on %s, %s"
                  .formatted(r.volume(), r.archive(), seconds(r.seconds()));
          case HealWorkflow.Result r ->
              "%s: %d damaged blocks replaced with data from %s (%s) on %s, %s"
                  .formatted(
                      r.volume(),
                      r.healed(),
                      r.from(),
                      bytes(r.bytesSent()),
                      r.archive(),
                      seconds(r.seconds()));
          case MergeWorkflow.Result r ->
              "%s: merged %d diffs (gid %d to %d) on %s into %d (%s, previously %s); %d points destroyed, %s"
                  .formatted(
                      r.volume(),
                      r.diffsBefore(),
                      r.fromGid(),
                      r.toGid(),
                      r.archive(),
                      r.diffsAfter(),
                      bytes(r.bytesAfter()),
                      bytes(r.bytesBefore()),
                      r.pointsDestroyed(),
                      seconds(r.seconds()));
          case RecoverWorkflow.Result r -> text(r);
          case RecoverGroupWorkflow.Result r -> text(r);
          case RepairDamageWorkflow.Result r ->
              "%s: new restore points on %s are intact again".formatted(r.volume(), r.archive());
          case CloseGapWorkflow.Result r ->
              r.volume()
                  + (r.backupStarted()
                      ? ": a hash backup has started"
                      : ": another run closes the gap");
          case RecoverDqliteWorkflow.Result r -> text(r);
          case ReplicateWorkflow.Result r -> text(r);
          case ResizeWorkflow.Result r ->
              "%s: %s, %s"
                  .formatted(
                      r.volume(),
                      bytes(r.sizeBytes()),
                      r.sizeBytes() == r.formerBytes()
                          ? "as before"
                          : "was " + bytes(r.formerBytes()));
          case RestoreWorkflow.Result r -> text(r);
          case RestoreDrillWorkflow.Result r ->
              "%s: gid %d from %s (%s) was restored in %s and verified, %s compared. The point was %s old. The copy was deleted."
                  .formatted(
                      r.volume(),
                      r.gid(),
                      r.archive(),
                      time(r.time()),
                      seconds(r.seconds()),
                      bytes(r.bytesCompared()),
                      DurationFormatter.format((long) r.ageSeconds()));
          case RestoreVmWorkflow.Result r -> text(r);
          case VmDrillWorkflow.Result r when r.seconds() == 0 ->
              "%s has what it needs to take over %s".formatted(r.host(), r.vm());
          case VmDrillWorkflow.Result r ->
              "%s%s as of %s booted on %s: its guest agent answered after %s. The copy was removed."
                  .formatted(
                      warnings(r.warnings()),
                      r.vm(),
                      time(r.time()),
                      r.host(),
                      seconds(r.seconds()));
          case RestoreSourceWorkflow.Result r -> text(r);
          case RetainWorkflow.Result r ->
              "%s: %d points removed from %s, %d remaining"
                  .formatted(r.volume(), r.removed(), r.archive(), r.kept());
          case SetRetentionWorkflow.Result r ->
              "%s: the new policy is set on %s; to see what it will remove: backstay retention apply %1$s --archive %2$s --dry-run"
                  .formatted(r.volume(), r.archive());
          case SetVolumeWorkflow.Result r when r.changes().isEmpty() ->
              r.volume() + ": nothing changed; the volume already has these settings";
          case SetVolumeWorkflow.Result r ->
              r.changes().stream()
                  .map(change ->
                      "%s: %s %s, was %s"
                          .formatted(r.volume(), change.setting(), change.to(), change.from()))
                  .collect(Collectors.joining("\n"));
          case MultiVolumeSnapshotWorkflow.Result r ->
              r.snapshots().stream()
                      .map(snapshot -> format(snapshot).orElseThrow() + "\n")
                      .collect(Collectors.joining())
                  + "to restore this instant, use for each volume: --at "
                  + r.time();
          case SnapshotWorkflow.Result r ->
              "%s: gid %d, %s%s, %s"
                  .formatted(
                      r.volume(),
                      r.gid(),
                      time(r.time()),
                      optional(", %s", r.label()),
                      r.restorable()
                          ? "restorable at " + r.archive()
                          : "on its way to the archive");
          case SwitchTargetWorkflow.Result r when r.target().equals(r.before()) ->
              "%s: %s is already the target".formatted(r.volume(), r.target());
          case SwitchTargetWorkflow.Result r ->
              "%s: the target is now %s, and %s is the standby; %s sent"
                  .formatted(r.volume(), r.target(), r.before(), bytes(r.bytesSent()));
          case SynchronizeWorkflow.Result r when r.synchronous() ->
              "%s: %s has all points up to gid %d and will receive every new change (%s sent)"
                  .formatted(r.volume(), r.archive(), r.gid(), bytes(r.bytesSent()));
          case SynchronizeWorkflow.Result r ->
              "%s: %s keeps its existing points; to send newer ones: backstay replicate %1$s --to %2$s"
                  .formatted(r.volume(), r.archive());
          case UndeleteWorkflow.Result r ->
              "%s: points recovered on %s; %s; to check for remaining problems: backstay doctor %1$s"
                  .formatted(
                      r.volume(),
                      names(r.archives()),
                      r.error() == null
                          ? r.storage() + " has recovered the volume's data"
                          : "the volume's data on %s could not be recovered: %s"
                              .formatted(r.storage(), r.error()));
          case VerifyAllWorkflow.Result r -> text(r);
          case VerifyRestoreWorkflow.Result r ->
              "%s: gid %d (%s%s) is intact, %s compared, %s"
                  .formatted(
                      r.volume(),
                      r.gid(),
                      time(r.time()),
                      gap(r.gapSeconds(), r.gapEvidence()),
                      bytes(r.bytesCompared()),
                      seconds(r.seconds()));
          case VerifySourceWorkflow.Result r ->
              "%s: %s%s has the same data as the source at gid %d (%s), %s compared, %s%s"
                  .formatted(
                      r.volume(),
                      r.proven() ? "" : "could not prove that ",
                      r.archive(),
                      r.gid(),
                      time(r.time()),
                      bytes(r.bytesCompared()),
                      seconds(r.seconds()),
                      r.proven() ? "" : ": " + r.reason());
          default -> null;
        });
  }

  public static String text(AddVolumeWorkflow.Result r) {
    return "%s: %s, %s, %s at %s, backed up to %s%s"
        .formatted(
            r.volume(),
            r.kind().externalName(),
            bytes(r.sizeBytes()),
            r.device(),
            r.storage(),
            names(r.archives()),
            r.proxies().isEmpty() ? "" : " through " + names(r.proxies()));
  }

  private static String text(ChangePrimaryWorkflow.Result r) {
    if (r.primary().equals(r.before()))
      return "%s: %s is already the primary archive".formatted(r.volume(), r.primary());
    boolean hasGap = r.gapSeconds() != null && r.gapSeconds() != 0;
    return "%s: the primary archive is now %s (was %s)%s"
        .formatted(
            r.volume(),
            r.primary(),
            r.before(),
            hasGap
                ? "; the new primary's newest point was %d s behind the other copies"
                    .formatted(r.gapSeconds())
                : "");
  }

  /**
   * @param aboutData text to print after the path of the volume's data
   */
  public static String text(DeleteVolumeWorkflow.Result r, String aboutData) {
    String destroyed =
        "%d points destroyed, %s freed".formatted(r.pointsDestroyed(), bytes(r.bytesFreed()));
    if (Names.isQuarantined(r.volume()))
      return "%s: deleted, %s; the volume itself is unchanged".formatted(r.volume(), destroyed);
    return "%s: volume deleted, %s%s"
        .formatted(
            r.volume(),
            r.recoverableUntil() == null || r.pointsDestroyed() == 0
                ? destroyed
                : "%d points deleted, recoverable until %s; to recover them: backstay volume undelete %s"
                    .formatted(r.pointsDestroyed(), time(r.recoverableUntil()), r.volume()),
            r.data() == null ? "" : "; the volume's data is in " + r.data() + aboutData);
  }

  private static String text(DrainWorkflow.Result r) {
    List<String> lines = new ArrayList<>();
    lines.add(
        r.moved().isEmpty()
            ? "no volumes were moved"
            : "%d volumes no longer need %s: %s"
                .formatted(
                    r.moved().size(), r.server(), names(r.moved().stream().sorted().toList())));
    r.failed().forEach((volume, reason) -> lines.add("! %s: %s".formatted(volume, reason)));
    lines.add(
        r.failed().isEmpty()
            ? "no volumes depend on %1$s; next: backstay server remove %1$s".formatted(r.server())
            : "repeat the command to move the remaining volumes");
    return String.join("\n", lines);
  }

  private static String text(VerifyAllWorkflow.Result r) {
    List<String> lines = new ArrayList<>();
    r.healed().forEach(damage -> lines.add("healed: " + damage));
    String repaired =
        r.repaired() == 0 ? "" : r.repaired() + " places repaired from second copies or parity, ";
    lines.add(
        "no damage %s in %d %s (%s read, %s%s)"
            .formatted(
                r.healed().isEmpty() && r.repaired() == 0 ? "found" : "remains",
                r.copies(),
                r.copies() == 1 ? "copy" : "copies",
                bytes(r.bytesRead()),
                repaired,
                seconds(r.seconds())));
    return String.join("\n", lines);
  }

  private static String text(NewCopiesWorkflow.Result r) {
    List<String> lines = new ArrayList<>();
    if (!r.copied().isEmpty())
      lines.add("made a new copy of " + names(r.copied().stream().sorted().toList()));
    for (Map<String, String> reasons : List.of(r.waiting(), r.failed()))
      reasons.forEach((volume, reason) -> lines.add("! %s: %s".formatted(volume, reason)));
    return lines.isEmpty() ? "no new copies are needed" : String.join("\n", lines);
  }

  private static String text(ForEachVolumeWorkflow.Result r) {
    String idle = r.nothingToDo().isEmpty() ? "" : "; nothing to do for " + names(r.nothingToDo());
    return switch (r.run()) {
      case "FullBackup", "HashBackup" -> "backed up: " + names(r.done()) + idle;
      case "Recover" ->
          "recovered: %s; to check for remaining problems: backstay doctor"
              .formatted(names(r.done()));
      default -> null;
    };
  }

  private static String text(RecoverWorkflow.Result r) {
    List<String> lines = new ArrayList<>();
    r.steps().forEach(step -> lines.add("- " + step));
    if (r.lost() != null) r.lost().forEach(lost -> lines.add("lost: " + lost));
    r.left().forEach(left -> lines.add("! " + left));
    if (lines.isEmpty()) return "no problems found with " + r.volume();
    lines.add(
        r.volume()
            + " is protected again"
            + (Boolean.TRUE.equals(r.proven())
                ? "; gid %d matches the source".formatted(r.gid())
                : ""));
    return UnitFormat.localizeTimes(String.join("\n", lines));
  }

  private static String text(RecoverGroupWorkflow.Result r) {
    List<String> lines = new ArrayList<>();
    r.steps().forEach(step -> lines.add("- " + step));
    r.lost().forEach(lost -> lines.add("lost: " + lost));
    r.warnings().forEach(warning -> lines.add("! " + warning));
    if (!r.recovered().isEmpty())
      lines.add(
          "%s %s protected again%s"
              .formatted(
                  Names.formatFirstFew(r.recovered()),
                  r.recovered().size() == 1 ? "is" : "are",
                  Boolean.TRUE.equals(r.proven())
                      ? "; gid %d matches the source".formatted(r.gid())
                      : ""));
    r.failed().forEach(failure -> lines.add("failed: " + failure));

    if (r.needsOperator())
      lines.add("the remaining steps are manual; to see them: backstay doctor");
    else if (r.recovered().isEmpty())
      lines.add(
          r.steps().isEmpty()
              ? "nothing to do"
              : "the servers are working again, and no volumes need repair");
    return UnitFormat.localizeTimes(String.join("\n", lines));
  }

  private static String text(RecoverDqliteWorkflow.Result r) {
    Table table = new Table("node", "server", "directory", "former directory");
    for (RecoverDqliteWorkflow.Node node : r.nodes())
      table.addRow(node.address(), node.server(), node.path(), node.old());
    return String.join(
        "\n",
        table.toString(),
        "",
        r.complete()
            ? "All acknowledged changes are in the new directories."
            : "The last acknowledged changes may be missing.",
        "Start the cluster software on these hosts now. Never start a node that is not in"
            + " this list.");
  }

  private static String text(ReplicateWorkflow.Result r) {
    if (r.method() == WorkResult.ReplicationMethod.NOTHING)
      return "%s: %s is already up to date at gid %d".formatted(r.volume(), r.to(), r.gid());
    if (r.method() == WorkResult.ReplicationMethod.FETCH)
      return "%1$s: %2$s has gid %3$d from %4$s (%5$s downloaded, %6$s); to restore it: backstay restore %1$s --gid %3$d --archive %2$s --to FILE"
          .formatted(
              r.volume(), r.to(), r.gid(), r.archive(), bytes(r.bytesSent()), seconds(r.seconds()));
    String remedy =
        switch (r.method()) {
          case DIFFS -> "their diffs";
          case BRIDGE -> "the differences";
          case FULL, NOTHING, FETCH -> "a full copy";
        };
    return "%s: %s now has all points up to gid %d (%d new, copied as %s, %s sent, %s)"
        .formatted(
            r.volume(),
            r.to(),
            r.gid(),
            r.points(),
            remedy,
            bytes(r.bytesSent()),
            seconds(r.seconds()));
  }

  public static String text(RestoreWorkflow.Result r) {
    RestoreArchiveChoice.NewerPoint newer = r.newer();
    return "%s at gid %d (%s%s) was restored to %s: %s, %s written, %s"
            .formatted(
                r.volume(),
                r.gid(),
                time(r.time()),
                gap(r.gapSeconds(), r.gapEvidence()),
                r.path(),
                bytes(r.sizeBytes()),
                bytes(r.bytesWritten()),
                seconds(r.seconds()))
        + (newer == null
            ? ""
            : "\n%s has a newer point: gid %d (%s); omit --archive to restore that point"
                .formatted(newer.archive(), newer.gid(), time(newer.time())))
        + (r.unreachable() == null
            ? ""
            : "\n" + RestoreArchiveChoice.unreachableWarning(r.unreachable()));
  }

  private static String text(RestoreVmWorkflow.Result r) {
    return warnings(r.warnings())
        + (r.copy()
                ? "%s on %s is a copy as of %s, with its network links down"
                : "%s on %s was restored to %s, on new disks")
            .formatted(r.vm(), r.host(), time(r.time()))
        + (r.started()
            ? "; it was started, and all its data has arrived"
            : "\nnext, on %s: virsh start %s".formatted(r.host(), r.vm()))
        + optional(
            "\nthe replaced disks are unchanged; to switch back to them: virsh define %s",
            r.former());
  }

  private static String warnings(List<String> warnings) {
    return warnings.stream()
        .map(warning -> "warning: " + UnitFormat.localizeTimes(warning) + "\n")
        .collect(Collectors.joining());
  }

  private static String text(RestoreSourceWorkflow.Result r) {
    boolean canUndo = r.formerGid() != null && r.formerGid() != r.gid();
    return "%s was restored to gid %d: %s written from %s, %s; protection resumes after a hash backup; to wait for that backup: backstay run wait hash-backup/%1$s"
            .formatted(
                r.volume(), r.gid(), bytes(r.bytesWritten()), r.archive(), seconds(r.seconds()))
        + (canUndo
            ? "\nto undo the restore: backstay restore %s --in-place --gid %d"
                .formatted(r.volume(), r.formerGid())
            : "")
        + optional(
            "\nthe previous data is in %s; delete this file when you no longer need it",
            r.formerCopy());
  }

  /** Shows the gap if the point is older than the requested time. */
  private static String gap(Double seconds, ChosenPoint.StillValidReason evidence) {
    if (seconds == null || seconds == 0) return "";
    boolean wasQuiet = evidence == ChosenPoint.StillValidReason.NOTHING_WRITTEN;
    return String.format(
        Locale.ROOT,
        ", %.3f s before the requested time%s",
        seconds,
        wasQuiet ? ", with no writes in between" : "");
  }

  private static String optional(String format, String value) {
    return value == null ? "" : format.replace("%s", value);
  }

  private static String names(List<String> names) {
    return String.join(", ", names);
  }
}
