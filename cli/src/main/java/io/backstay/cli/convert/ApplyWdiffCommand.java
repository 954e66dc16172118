package io.backstay.cli.convert;

import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Quantity;
import io.backstay.device.LinuxDevices;
import io.backstay.host.group.MachineFiles;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Devices;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code tool apply-wdiff}. */
@Command(
    name = "apply-wdiff",
    description =
        "Write wdiff files to an existing image file or block device. All checksums are verified"
            + " before the first byte is written. If the command is interrupted, repeat it.",
    footer = "  backstay tool apply-wdiff vol0.img monday.wdiff tuesday.wdiff")
public final class ApplyWdiffCommand extends ShellCommand {
  @Parameters(
      index = "0",
      paramLabel = "IMAGE",
      description = "The image file or block device to change.")
  private Path image;

  @Parameters(
      index = "1..*",
      arity = "1..*",
      paramLabel = "WDIFF",
      description = "The wdiff files, oldest first.")
  private List<Path> wdiffs;

  @Override
  public Integer call() throws Exception {
    String path = image.toAbsolutePath().normalize().toString();
    if (!Files.exists(image))
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "the image does not exist")
              .found("nothing at " + path)
              .next(
                  "create the image first, with the same size as the volume: truncate -s SIZE "
                      + image));
    Devices devices = new LinuxDevices(shell.time());
    MachineFiles.requireUnused(path, devices);
    try (BlockDevice device = devices.openAlone(path, Devices.Caching.CACHED);
        FileProgress progress = new FileProgress(shell)) {
      WdiffApply.Done done = WdiffApply.apply(image.toString(), device, wdiffs, progress);
      progress.close();
      shell.output().object(done, () -> text(done));
      return 0;
    }
  }

  private static String text(WdiffApply.Done done) {
    return "%s: %s written and %s zeroed, from %d wdiffs"
        .formatted(
            done.image(),
            Quantity.bytes(done.bytesWritten()),
            Quantity.bytes(done.bytesZeroed()),
            done.wdiffs());
  }
}
