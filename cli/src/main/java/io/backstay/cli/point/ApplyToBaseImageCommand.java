package io.backstay.cli.point;

import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.model.Work;
import io.backstay.policy.ChosenPoint;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.retention.ApplyWorkflow;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code apply}: removes all points before a given point. */
@Command(
    name = "apply",
    description =
        "Merge all changes up to a point into the base image. This point becomes the oldest"
            + " one. Older points are destroyed. Asks you to type the volume's name.",
    footer = {
      "  backstay apply vol0 --gid 7 --dry-run",
      "  backstay apply vol0 --at '2026-11-21 08:00'"
    })
public final class ApplyToBaseImageCommand extends SingleVolumeCommand {
  @Mixin private PointOptions point;

  @Mixin private MergeOrApplyMixin options;

  @Override
  public Integer call() throws Exception {
    PointSelector which = point.selector(cliContext);
    which.requireSpecified();
    ChosenPoint chosen =
        cliContext.client().points().resolveInArchive(volume, which, options.archive.name());
    long gid = chosen.point().gid();
    cliContext.printProgress("up to " + chosen.description());
    // Pass the gid, so that exactly the points that the user confirmed are removed.
    var input = new ApplyWorkflow.Input(volume, gid, null, null, null, options.archive.name());
    return options.confirmAndRun(
        cliContext, new Work.Apply(gid, Optional.empty()), input, "all points before gid " + gid);
  }
}
