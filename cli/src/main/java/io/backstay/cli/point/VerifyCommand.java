package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOrBucketOption;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.DownloadSizeNotice;
import io.backstay.client.status.PoolStatus;
import io.backstay.wire.PoolInfo;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code verify}: reads a point as a restore would, and verifies all checksums. */
@Command(
    name = "verify",
    description =
        "Read a point and verify all checksums, as a restore would. If there is damage, the"
            + " command lists it and exits with code 9. Default: the newest point. With --source,"
            + " compare the archive with the volume itself; the volume can stay in use. With --full, read everything that the archives store.",
    footer = {
      "  backstay verify vol0 --gid 7",
      "  backstay verify vol0 --label before-upgrade",
      "  backstay verify vol0 --at '2026-11-21 08:00'",
      "  backstay verify vol0 --source",
      "  backstay verify --full"
    })
public final class VerifyCommand extends CliCommand {
  @Parameters(
      paramLabel = "NAME",
      arity = "0..1",
      description = "Name of the volume. Optional with --full.")
  private String volume;

  @Mixin private PointOptions point;

  @Option(
      names = "--source",
      description =
          "Prove that a restore would match the volume's current data. Exit code 9: the data"
              + " differs. Exit code 3: the result is inconclusive, because something wrote to the"
              + " source of a plain volume.")
  private boolean source;

  @Option(
      names = "--full",
      description =
          "Scrub now: read all images, diffs, checksums and metadata at full speed, and heal"
              + " damage from other archives. Default: all volumes at all archives, and the parity"
              + " of pools. Exit code 9: some data is still damaged.")
  private boolean full;

  @Mixin private ArchiveOrBucketOption archive;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description = "For --source: maximum rate, such as 100MiB/s.")
  private String rateLimit;

  @Mixin private DetachOption detach;

  @Override
  public Integer call() throws Exception {
    PointSelector which = point.selector(cliContext);
    if (full) return scrub(which);
    if (volume == null)
      throw new IllegalArgumentException("specify a volume, or --full to verify everything");
    if (source) return compare(which);
    if (rateLimit != null) throw new IllegalArgumentException("--rate-limit requires --source");
    VerifyRestoreWorkflow.Input input =
        new VerifyRestoreWorkflow.Input(
            volume, which.gid(), which.at(), which.label(), which.maxGap(), archive.name());
    new DownloadSizeNotice(cliContext).printEstimate(volume, archive.name(), which);
    return run(input, detach.waitMode());
  }

  private int scrub(PointSelector which) throws Exception {
    if (source || rateLimit != null || !which.equals(new PointSelector(null, null, null, null)))
      throw new IllegalArgumentException(
          "--full reads all points, so it cannot be combined with --source, --rate-limit, --gid,"
              + " --at, --label or --max-gap");
    if (volume == null) printPoolNotes();
    return run(new VerifyAllWorkflow.Input(volume, archive.name()), detach.waitMode());
  }

  /** "No damage" says nothing about shards that were not there to be read. */
  private void printPoolNotes() throws Exception {
    for (PoolStatus pool : cliContext.client().pools().list().value()) {
      PoolInfo.State state = pool.info().state();
      if (state == PoolInfo.State.HEALTHY
          || (archive.name() != null && !archive.name().equals(pool.archive()))) continue;
      cliContext.printProgress(
          "%s; %s; see: backstay disk status %s"
              .formatted(
                  pool.summary(),
                  state == PoolInfo.State.UNAVAILABLE
                      ? "the run waits for its disks"
                      : "missing shards cannot be checked",
                  pool.archive()));
    }
  }

  private int compare(PointSelector which) throws Exception {
    if (!which.equals(new PointSelector(null, null, null, null)))
      throw new IllegalArgumentException(
          "--source compares the volume's current data, so it cannot be combined with --gid,"
              + " --at, --label or --max-gap");
    return run(
        new VerifySourceWorkflow.Input(volume, archive.name(), rateLimit), detach.waitMode());
  }
}
