package io.backstay.cli.group;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Output;
import io.backstay.client.connection.Failure;
import io.backstay.client.server.UsedDisks;
import io.backstay.host.attach.LocalAttachments;
import io.backstay.host.group.GroupFile;
import io.backstay.host.supervisor.Group;
import io.backstay.model.RefusalCode;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Shuts down the group on this host in an orderly way (rule K8). */
@Command(
    name = "down",
    description =
        "Stop the group on this host. Running operations are paused and resume after the next"
            + " 'up'. If clients are connected to volumes or exports, asks for confirmation,"
            + " because those clients will lose access to their disks. The requests of attached volumes wait until the next 'up', for a day at most. Servers are never killed: if"
            + " one does not stop, it is reported, and the exit code is 3.",
    footer = "  backstay down")
public final class DownCommand extends ShellCommand {
  /** Leaves enough of the systemd unit's five minutes for stopping the servers. */
  private static final Duration UNMOUNT_TIMEOUT = Duration.ofMinutes(2);

  @Option(
      names = "--yes",
      description =
          "Do not ask for confirmation, even if clients will" + " lose access to their disks.")
  private boolean yes;

  @Option(
      names = "--if-stopped",
      hidden = true,
      description = "For systemd: if the group is not running, only disconnect its devices.")
  private boolean ifStopped;

  record Stopped(String directory, List<String> stillRunning) {}

  @Override
  public Integer call() throws Exception {
    GroupFile file = shell.localGroup().read();
    Output output = shell.output();
    Group group = shell.localGroup().processes();
    if (ifStopped) {
      // No server will come back, so unmounting would wait for a day.
      if (!group.lives(file) && shell.attachments().isShuttingDown())
        shell.attachments().disconnectAll();
      return 0;
    }
    if (!yes)
      new Confirmation(shell)
          .disconnect(usedDisks(group, file), "stop the group in " + shell.layout().directory());
    LocalAttachments attachments = shell.attachments();
    boolean isShutdown = attachments.isShuttingDown();
    if (isShutdown) attachments.unmountAll(UNMOUNT_TIMEOUT);
    List<String> left = group.down(shell::note);
    if (isShutdown) attachments.disconnectAll();
    String directory = shell.layout().directory().toString();
    output.object(new Stopped(directory, left), () -> left.isEmpty() ? "down: " + directory : "");
    if (left.isEmpty()) return 0;
    output.error(
        new Failure(
            RefusalCode.WRONG_STATE.word(),
            Failure.EXIT_PARTIAL,
            "not everything stopped",
            "stop the group in " + directory,
            "still running: " + String.join(", ", left),
            "see their logs in " + directory + "/logs, and run the command again"));
    return Failure.EXIT_PARTIAL;
  }

  /** A server that is not running has no clients. */
  private UsedDisks usedDisks(Group group, GroupFile file)
      throws IOException, InterruptedException {
    List<ServerRecord> running =
        file.servers().stream().filter(one -> group.process(one.name()).isPresent()).toList();
    return shell.localGroup().client(file).servers().usedDisks(running, UsedDisks.Outage.STOP);
  }
}
