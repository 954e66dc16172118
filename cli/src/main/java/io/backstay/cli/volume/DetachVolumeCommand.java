package io.backstay.cli.volume;

import io.backstay.cli.command.OwnMount;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.host.attach.LocalAttachment;
import io.backstay.host.attach.LocalAttachments;
import io.backstay.model.RefusedException;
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
final class DetachVolumeCommand extends VolumeCommand {
  @Option(
      names = "--force",
      description =
          "Detach even if the device is in use or the storage server is down. Its users get I/O errors, and lose whatever they have not written yet. A storage server that is frozen and blocks this is killed.")
  private boolean force;

  record Detached(String volume, boolean wasAttached) {}

  @Override
  public Integer call() throws Exception {
    Optional<LocalAttachment> attachment = shell.attachments().find(volume);
    if (attachment.isPresent()) detach(attachment.get());
    else if (!shell.localGroup().isStopped(shell.localGroup().read())) requireLocalVolume();
    print(
        new Detached(volume, attachment.isPresent()),
        detached -> volume + (detached.wasAttached ? ": detached" : ": not attached on this host"));
    return 0;
  }

  /** A mistyped name, or the wrong host, must not look like a volume that is already detached. */
  private void requireLocalVolume() throws RefusedException, IOException, InterruptedException {
    String storage = shell.client().volumes().record(volume).storage();
    if (!shell.group().has(storage))
      throw LocalAttachments.wrongHost(storage + " is on another host");
  }

  private void detach(LocalAttachment attachment)
      throws RefusedException, IOException, InterruptedException {
    if (!force) {
      if (attachment.ownMount().isPresent()) OwnMount.requireResponsive(shell, volume);
      attachment.release();
    }
    attachment.detach(storage -> {
      if (!force) return;
      shell.note(storage + " is frozen and blocks the device; killing it, so that it is restarted");
      shell.localGroup().processes().kill(storage);
    });
  }
}
