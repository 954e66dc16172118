package io.backstay.cli.point;

import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.model.Work;
import io.backstay.workflow.retention.MergeWorkflow;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code merge}: removes the points between two given points. */
@Command(
    name = "merge",
    description =
        "Remove a logged volume's points between two specified points. Snapshots and points"
            + " in use are kept. Asks you to type the volume's name.",
    footer = {
      "  backstay merge vol0 --between 7 900 --dry-run",
      "  backstay merge vol0 --between 7 900"
    })
public final class MergeCommand extends SingleVolumeCommand {
  @Option(
      names = "--between",
      required = true,
      arity = "2",
      paramLabel = "G",
      description = "The first and the last point. Both are kept.")
  private long[] gids;

  @Mixin private MergeOrApplyMixin options;

  @Override
  public Integer call() throws Exception {
    if (gids.length != 2) throw new IllegalArgumentException("specify --between only once");
    long fromGid = gids[0];
    long toGid = gids[1];
    var input = new MergeWorkflow.Input(volume, fromGid, toGid, options.archive.name());
    Work work = new Work.Merge(fromGid, toGid, Optional.empty());
    return options.confirmAndRun(
        cliContext, work, input, "between gid %d and gid %d".formatted(fromGid, toGid));
  }
}
