package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.DryRunOption;
import io.backstay.worker.DrainPreview;
import io.backstay.workflow.placement.DrainWorkflow;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code server drain}. */
@Command(
    name = "drain",
    description =
        "Move all volumes off an archive or a proxy, a few at a time. The volumes can stay in"
            + " use. Afterwards nothing depends on the server, and it can be removed. Its copies of"
            + " the volumes are kept. If one cannot be moved, the others continue; repeat the"
            + " command for the rest. Exit code 3: some volumes still need the server.",
    footer = {
      "  backstay server drain a0 --dry-run",
      "  backstay server drain a0 --to a1",
      "  backstay server remove a0"
    })
public final class DrainServerCommand extends CliCommand {
  @Parameters(paramLabel = "NAME", description = "Name of the server.")
  private String server;

  @Option(
      names = "--to",
      paramLabel = "NAME",
      description =
          "The server that takes over. By default, each volume goes to the server with the"
              + " fewest volumes.")
  private String to;

  @Option(
      names = "--accept-gap",
      description =
          "For a server that is permanently lost: continue without the data that existed only"
              + " on that server. Volumes without another copy get a new full backup.")
  private boolean acceptGap;

  @Mixin private DryRunOption dryRun;

  @Mixin private DetachOption detach;

  @Override
  public Integer call() throws Exception {
    var input = new DrainWorkflow.Input(server, to, acceptGap);
    if (!dryRun.isSet()) return run(input, detach.waitMode());
    List<DrainPreview> previews = cliContext.client().servers().previewDrain(input);
    cliContext.output().printList(previews, () -> text(previews));
    return 0;
  }

  private String text(List<DrainPreview> previews) {
    if (previews.isEmpty()) return "no volumes depend on " + server;
    List<String> lines = new ArrayList<>();
    for (DrainPreview preview : previews)
      lines.add(
          preview.problem() == null
              ? preview.step()
              : "! %s: %s".formatted(preview.volume(), preview.problem()));
    return String.join("\n", lines);
  }
}
