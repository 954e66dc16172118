package io.backstay.cli.convert;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.device.LinuxDeviceProvider;
import io.backstay.host.group.SharedHostPaths;
import io.backstay.model.ErrorCode;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceProvider;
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
public final class ApplyWdiffCommand extends CliCommand {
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
      throw ErrorCode.NOT_FOUND
          .exception("the image does not exist")
          .found("nothing at " + path)
          .next(
              "create the image first, with the same size as the volume: truncate -s SIZE "
                  + image);
    DeviceProvider devices = new LinuxDeviceProvider(cliContext.env());
    SharedHostPaths.requireUnused(path, devices);
    try (BlockDevice device = devices.openExclusive(path, DeviceProvider.CacheMode.CACHED);
        FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
      WdiffApplier.Result result = WdiffApplier.apply(image.toString(), device, wdiffs, progress);
      progress.close();
      cliContext.output().printObject(result, () -> text(result));
      return 0;
    }
  }

  private static String text(WdiffApplier.Result result) {
    return "%s: %s written and %s zeroed, from %d wdiffs"
        .formatted(
            result.image(),
            UnitFormat.bytes(result.bytesWritten()),
            UnitFormat.bytes(result.bytesZeroed()),
            result.wdiffs());
  }
}
