package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.YesOption;
import io.backstay.client.GroupClient;
import io.backstay.client.point.RemovalPreview;
import io.backstay.model.BackstayException;
import io.backstay.model.Work;
import io.backstay.workflow.core.RunInput;
import java.io.IOException;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Shared by {@code merge} and {@code apply}: lists the points, confirms, and starts the run. */
final class MergeOrApplyMixin {
  @Mixin ArchiveOption archive;

  @Mixin private DryRunOption dryRun;

  @Option(names = "--list-from", paramLabel = "G", description = RemovalFormatter.LIST_FROM)
  private long listFrom;

  @Mixin private YesOption yes;

  @Mixin private DetachOption detach;

  /**
   * Shows which points will be removed, asks for confirmation, and starts the run.
   *
   * @param which describes the points in the prompt, such as "all before gid 7"
   */
  int confirmAndRun(CliContext cliContext, Work work, RunInput<?> input, String which)
      throws BackstayException, IOException, InterruptedException {
    GroupClient client = cliContext.client();
    RemovalPreview removal =
        client.points().previewApplyOrMerge(input.volume(), archive.name(), work, listFrom);
    if (dryRun.isSet()) {
      cliContext.output().printObject(removal, new RemovalFormatter(removal)::format);
      return 0;
    }
    cliContext.output().printMessage(new RemovalFormatter(removal).format());
    if (!yes.isSet())
      new ConfirmationPrompt(cliContext)
          .confirmDestruction(
              removal.volume(),
              "%d points of %s on %s, %s"
                  .formatted(
                      removal.summary().removed(), removal.volume(), removal.archive(), which));
    return new RunPrinter(cliContext).print(client.runs().start(input), detach.waitMode());
  }
}
