package io.backstay.cli.volume;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.client.volume.VolumeClient;
import io.backstay.host.attach.AttachmentSpec;
import io.backstay.host.attach.LocalAttachment;
import io.backstay.model.BackstayException;
import io.backstay.wire.AttachmentStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume attach}. */
@Command(
    name = "attach",
    description = {
      "Make a logged volume available as the block device /dev/backstay/NAME, now and after every reboot. While its storage server restarts, requests wait instead of failing.",
      "Run this as root, on the host of the volume's storage server. Backstay never formats a volume."
    },
    footer = {
      "  backstay volume attach db",
      "  mkfs.ext4 /dev/backstay/db",
      "  backstay volume attach db --mount /srv/db"
    })
final class AttachVolumeCommand extends SingleVolumeCommand {
  @Option(
      names = "--mount",
      paramLabel = "DIR",
      description = "Also mount the volume's file system at this empty or new directory.")
  private Path mountPoint;

  @Option(
      names = "--mount-options",
      paramLabel = "OPTIONS",
      description = "With --mount: options for mount(8), such as noatime,discard.")
  private String mountOptions = "";

  /**
   * @param startsAtBoot whether the host attaches the volume at boot; if not, 'backstay up' does
   */
  record Result(String volume, AttachmentStatus attachment, boolean startsAtBoot) {}

  @Override
  public Integer call() throws Exception {
    if (mountPoint == null && !mountOptions.isEmpty())
      throw new IllegalArgumentException("--mount-options requires --mount");
    Optional<String> directory =
        mountPoint == null ? Optional.empty() : Optional.of(mountPoint.toFile().getCanonicalPath());
    print(
        attach(cliContext, new AttachmentSpec(volume, directory, mountOptions)),
        AttachVolumeCommand::text);
    return 0;
  }

  static Result attach(CliContext cliContext, AttachmentSpec wanted)
      throws BackstayException, IOException, InterruptedException {
    String volume = wanted.volume();
    VolumeClient volumes = cliContext.client().volumes();
    LocalAttachment local = cliContext.attachments().forVolume(volumes.catalogRecord(volume));
    local.attach(wanted, volumes.servedVolumeClient(volume, null)::attachBlockDevice);
    AttachmentStatus status =
        volumes
            .servedVolumeClient(volume, null)
            .attachment()
            .orElseThrow(() -> new IOException(volume + " was detached in the meantime"));
    if (status.driver().equals(Optional.of(AttachmentStatus.Driver.FUSE)))
      cliContext.printProgress(
          "the kernel's NBD driver is not available here, so this device uses FUSE, which is slower");
    return new Result(volume, status, local.startsAtBoot());
  }

  static String text(Result result) {
    return "%s: attached as %s%s, now and %s"
        .formatted(
            result.volume,
            result.attachment.path(),
            result.attachment.mountPoint().map(" and mounted at "::concat).orElse(""),
            result.startsAtBoot ? "at every boot" : "whenever the group starts");
  }
}
