package io.backstay.cli.group;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.terminal.Output;
import io.backstay.client.connection.CommandError;
import io.backstay.client.server.NbdOutageImpact;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Shuts down the group on this host in an orderly way. */
@Command(
    name = "down",
    description =
        "Stop the group on this host. Running operations are paused and resume after the next"
            + " 'up'. If clients are connected to volumes or exports, asks for confirmation,"
            + " because those clients will lose access to their disks. The requests of attached volumes wait until the next 'up', for a day at most. Servers are never killed: if"
            + " one does not stop, it is reported, and the exit code is 3.",
    footer = "  backstay down")
public final class DownCommand extends CliCommand {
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

  @Option(
      names = "--after-stop",
      hidden = true,
      description =
          "For systemd: if the host is shutting down, kill the storage servers and disconnect their devices.")
  private boolean afterStop;

  record Result(String directory, List<String> stillRunning) {}

  @Override
  public Integer call() throws Exception {
    GroupConfigFile file = cliContext.localGroup().readGroupFile();
    Output output = cliContext.output();
    GroupController group = cliContext.localGroup().controller();
    if (ifStopped) {
      // No server will come back, so unmounting would wait for a day.
      if (!group.isRunning(file) && cliContext.attachments().isHostShuttingDown())
        cliContext.attachments().destroyAllDevices();
      return 0;
    }
    if (afterStop) {
      if (cliContext.attachments().isHostShuttingDown()) forceDisconnect(group, file);
      return 0;
    }
    if (!yes)
      new ConfirmationPrompt(cliContext)
          .confirmClientDisconnect(
              usedDisks(group, file), "stop the group in " + cliContext.layout().directory());
    AttachmentRegistry attachments = cliContext.attachments();
    boolean isShutdown = attachments.isHostShuttingDown();
    if (isShutdown) attachments.unmountAll(UNMOUNT_TIMEOUT);
    List<String> left = group.down(cliContext::printProgress);
    if (isShutdown) attachments.destroyAllDevices();
    String directory = cliContext.layout().directory().toString();
    output.printObject(
        new Result(directory, left), () -> left.isEmpty() ? "down: " + directory : "");
    if (left.isEmpty()) return 0;
    output.printError(
        new CommandError(
            ErrorCode.WRONG_STATE.externalName(),
            CommandError.EXIT_PARTIAL,
            "not everything stopped",
            "stop the group in " + directory,
            "still running: " + String.join(", ", left),
            "see their logs in " + directory + "/logs, and run the command again"));
    return CommandError.EXIT_PARTIAL;
  }

  /**
   * Disconnects the devices that remain if the orderly stop failed, timed out or never ran. systemd
   * is about to stop the servers, and a device without its server would block the rest of the
   * shutdown. This does not take the group's lock, which may be what the orderly stop waited for.
   */
  private void forceDisconnect(GroupController group, GroupConfigFile file)
      throws IOException, InterruptedException, BackstayException {
    AttachmentRegistry attachments = cliContext.attachments();
    attachments.unmountAll(UNMOUNT_TIMEOUT);
    // The supervisor would restart a storage server, which would create its devices again.
    group.killProcess(ProcessSpec.SUPERVISOR);
    for (ServerRecord storage : file.servers(Role.STORAGE)) group.killProcess(storage.name());
    attachments.destroyAllDevices();
  }

  /** A server that is not running has no clients. */
  private NbdOutageImpact usedDisks(GroupController group, GroupConfigFile file)
      throws IOException, InterruptedException {
    List<ServerRecord> running =
        file.servers().stream()
            .filter(server -> group.findProcess(server.name()).isPresent())
            .toList();
    return cliContext
        .localGroup()
        .client(file)
        .servers()
        .nbdOutageImpact(running, NbdOutageImpact.OutageKind.STOP);
  }
}
