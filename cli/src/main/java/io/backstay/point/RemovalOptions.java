package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.Confirmation;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.group.GroupFile;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.wire.Command.PlanRemoval;
import io.backstay.wire.Servers;
import io.backstay.workflow.RunInput;
import java.io.IOException;
import java.util.function.Function;
import picocli.CommandLine.Option;

/**
 * Options and steps of {@code merge} and {@code apply}: show the points, ask for confirmation, and
 * start the run.
 */
final class RemovalOptions {
  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive instead of the primary one.")
  String archive;

  @Option(
      names = "--dry-run",
      description = "Show which points would be destroyed. Changes nothing.")
  private boolean dryRun;

  @Option(names = "--list-from", paramLabel = "G", description = RemovalPreview.LIST_FROM)
  private long listFrom;

  @Option(names = "--yes", description = "Do not ask for confirmation.")
  private boolean yes;

  @Option(names = "--detach", description = "Start the run and return at once.")
  private boolean detach;

  /**
   * Creates the run that removes the points.
   *
   * @param which description of the points for the question, such as "all before gid 7"
   */
  record Order(String which, RunInput input, Function<ObjectNode, String> text) {}

  RemovalPreview preview(Work work, String volume, Servers servers, String at)
      throws RefusedException, IOException, InterruptedException {
    return RemovalPreview.ask(servers, volume, at, new PlanRemoval(volume, work, listFrom));
  }

  int run(
      Shell shell, GroupFile group, GroupConnection connection, RemovalPreview removal, Order order)
      throws Exception {
    if (dryRun) {
      shell.output().object(removal, removal::text);
      return 0;
    }
    shell.output().say(removal.text());
    if (!yes)
      new Confirmation(shell)
          .ask(
              removal.volume(),
              "%d points of %s at %s, %s"
                  .formatted(
                      removal.summary().removed(),
                      removal.volume(),
                      removal.archive(),
                      order.which));
    return new RunStarter(shell, connection, group)
        .run(order.input, RunStarter.Stay.of(detach), order.text);
  }
}
