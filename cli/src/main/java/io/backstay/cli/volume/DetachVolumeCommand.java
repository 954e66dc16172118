package io.backstay.cli.volume;

import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.UnmountHangCheck;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.attach.LocalAttachment;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume detach}. */
@Command(
    name = "detach",
    description = {
      "Remove a volume's block device, and the mount that 'volume attach --mount' made. The volume and its backups are not affected.",
      "Run this as root, on the host of the volume's storage server. The command is refused while the device is in use."
    },
    footer = {"  backstay volume detach db", "  backstay volume detach db --force"})
final class DetachVolumeCommand extends SingleVolumeCommand {
  @Option(
      names = "--force",
      description =
          "Detach even if the device is in use or the storage server is down. Its users get I/O errors, and lose whatever they have not written yet. A storage server that is frozen and blocks this is killed.")
  private boolean force;

  record Result(String volume, boolean wasAttached) {}

  @Override
  public Integer call() throws Exception {
    Optional<LocalAttachment> attachment = cliContext.attachments().find(volume);
    if (attachment.isPresent()) detach(attachment.get());
    else if (!cliContext.localGroup().isStopped(cliContext.localGroup().readGroupFile()))
      requireLocalVolume();
    print(
        new Result(volume, attachment.isPresent()),
        result -> volume + (result.wasAttached ? ": detached" : ": not attached on this host"));
    return 0;
  }

  /** A mistyped name, or the wrong host, must not look like a volume that is already detached. */
  private void requireLocalVolume() throws BackstayException, IOException, InterruptedException {
    String storage = cliContext.client().volumes().catalogRecord(volume).storage();
    if (!cliContext.requireRunningGroup().hasLocalServer(storage))
      throw AttachmentRegistry.wrongHostError(storage + " is on another host");
  }

  private void detach(LocalAttachment attachment)
      throws BackstayException, IOException, InterruptedException {
    if (!force) {
      if (attachment.managedMountPoint().isPresent())
        UnmountHangCheck.requireVolumeResponsive(cliContext, volume);
      attachment.unmountAndRequireUnused();
    }
    attachment.detach(storage -> {
      if (!force) return;
      cliContext.printProgress(
          storage + " is frozen and blocks the device; killing it, so that it is restarted");
      cliContext.localGroup().controller().killProcess(storage);
    });
  }
}
