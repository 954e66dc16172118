package io.backstay.cli.volume;

import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DryRunFormatter;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.PreconditionErrors;
import io.backstay.client.volume.DeleteVolumePreview;
import io.backstay.model.Names;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code volume delete}. */
@Command(
    name = "delete",
    description =
        "Remove a volume from the group and delete all its restorable points. For 7 days,"
            + " 'backstay volume undelete' can recover the volume, unless the archive's disk fills up. The"
            + " data in the volume is kept. For a logged volume, the log is first written to its"
            + " data device; a data file that Backstay created is renamed, and the new name is"
            + " printed. Shows what will be deleted and asks you to type the volume's name. The"
            + " command is refused while an NBD client is connected. If you name a quarantined"
            + " copy, such as vol0~3f2a9c01, only that copy is deleted, permanently. To purge a"
            + " volume deleted at least a day ago, specify the name from 'volume list --deleted'.",
    footer = "  backstay volume delete vol0 --dry-run")
public final class DeleteVolumeCommand extends SingleVolumeCommand {
  @Option(
      names = "--delete-data",
      description =
          "Also delete the data of a logged volume, if Backstay created its data file."
              + " 'volume undelete' can still recover it. A device or file that you supplied is kept. If"
              + " the log cannot be written to the data device, the writes in the log are lost.")
  private boolean deleteData;

  @Mixin private DryRunOption dryRun;

  @Mixin private YesOption yes;

  @Override
  public Integer call() throws Exception {
    var input = new DeleteVolumeWorkflow.Input(volume, deleteData, null);
    GroupClient client = cliContext.client();
    DeleteVolumePreview effect = client.volumes().previewDelete(input);
    if (dryRun.isSet()) {
      print(effect, DeleteVolumeCommand::text);
      return 0;
    }
    PreconditionErrors.requireNone(effect.obstacles());
    client.runs().requireCanStartRuns();
    cliContext.output().printMessage(text(effect));
    String what = "all restorable points of " + volume + (deleteData ? " and its data" : "");
    if (!yes.isSet()) new ConfirmationPrompt(cliContext).confirmDestruction(volume, what);
    String aboutData = deleteData ? " (kept for 7 days, if Backstay created the data file)" : "";
    print(
        new RunPrinter(cliContext).follow(client.runs().start(input)),
        run ->
            ResultFormatter.text(run.result(), aboutData) + neverWrittenNote(effect, run.result()));
    return 0;
  }

  private static String text(DeleteVolumePreview effect) {
    List<String> lines = new ArrayList<>();
    lines.add("deleting %s:".formatted(effect.volume()));
    for (DeleteVolumePreview.PointCount points : effect.points())
      lines.add(
          "  points at %s: %s"
              .formatted(
                  points.archive(),
                  points
                      .count()
                      .map(count -> count == 0 ? "none" : count + " DELETED")
                      .orElse(
                          "all DELETED; the archive does not answer, so the count is unknown")));
    lines.add("  data at %s: %s".formatted(effect.storage(), disposition(effect)));
    boolean isEmpty = effect.points().stream().allMatch(at -> at.count().equals(Optional.of(0)));
    if (!isEmpty && !Names.isQuarantined(effect.volume()))
      lines.add(
          "  to undo within 7 days, unless the disk is full: backstay volume undelete "
              + effect.volume());
    lines.addAll(DryRunFormatter.formatObstacles(effect.obstacles()));
    return String.join("\n", lines);
  }

  private static String neverWrittenNote(
      DeleteVolumePreview effect, DeleteVolumeWorkflow.Result result) {
    return effect.data() == DeleteVolumePreview.DataDisposition.RENAMED && result.data() == null
        ? "; the volume was never written to, so no data remains"
        : "";
  }

  private static String disposition(DeleteVolumePreview effect) {
    return switch (effect.data()) {
      case KEPT -> "stays in " + effect.path();
      case RENAMED ->
          "kept; the file %s is renamed, or deleted if it was never written to"
              .formatted(effect.path());
      case DELETED -> effect.path() + " is DELETED after 7 days, or sooner if the disk fills up";
      case RELEASED -> "not affected, because the volume is retired";
      case UNKNOWN ->
          effect.path()
              + "; the storage server does not answer, so Backstay cannot tell whether the"
              + " file will be kept";
    };
  }
}
