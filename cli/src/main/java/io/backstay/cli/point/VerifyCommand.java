package io.backstay.cli.point;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.workflow.VerifyRestore;
import io.backstay.workflow.VerifySource;
import io.backstay.workflow.WhichPoint;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code verify}: reads a point as a restore would, and verifies all checksums. */
@Command(
    name = "verify",
    description =
        "Read a point and verify all checksums, as a restore would. If there is damage, the"
            + " command lists it and exits with code 9. Default: the newest point. With --source,"
            + " compare the archive with the volume itself; the volume can stay in use.",
    footer = {
      "  backstay verify vol0 --gid 7",
      "  backstay verify vol0 --label before-upgrade",
      "  backstay verify vol0 --at '2026-11-21 08:00'",
      "  backstay verify vol0 --source"
    })
public final class VerifyCommand extends VolumeCommand {
  @Mixin private PointOptions point;

  @Option(
      names = "--source",
      description =
          "Prove that a restore would match the volume's current data. Exit code 9: the data"
              + " differs. Exit code 3: the result is inconclusive, because something wrote to the"
              + " source of a plain volume.")
  private boolean source;

  @Option(names = "--archive", paramLabel = "SERVER", description = PointOptions.ARCHIVE)
  private String archive;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description = "For --source: maximum rate, such as 100MiB/s.")
  private String rateLimit;

  @Option(names = "--detach", description = "Start the run and return immediately.")
  private boolean detach;

  @Override
  public Integer call() throws Exception {
    WhichPoint which = point.which(shell);
    if (source) return compare(which);
    if (rateLimit != null) throw new IllegalArgumentException("--rate-limit requires --source");
    VerifyRestore.Input input =
        new VerifyRestore.Input(
            volume, which.gid(), which.at(), which.label(), which.maxGap(), archive);
    return run(input, RunPrinter.Stay.of(detach));
  }

  private int compare(WhichPoint which) throws Exception {
    if (!which.equals(new WhichPoint(null, null, null, null)))
      throw new IllegalArgumentException(
          "--source compares the volume's current data, so it cannot be combined with --gid,"
              + " --at, --label or --max-gap");
    return run(new VerifySource.Input(volume, archive, rateLimit), RunPrinter.Stay.of(detach));
  }
}
