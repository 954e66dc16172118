package io.backstay.cli.point;

import io.backstay.cli.command.DownloadSizeNotice;
import io.backstay.cli.command.ServerPathConverter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.workflow.replication.ReplicateWorkflow;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code replicate}: copies the points of a volume to another archive. */
@Command(
    name = "replicate",
    description =
        "Copy the points of a volume to another archive or to a bucket. The first run sends everything;"
            + " later runs send only what is new. Points keep their gids, times and labels. With --archive BUCKET, fetch one point from a bucket instead: the newest, or the one that you select.",
    footer = {
      "  backstay replicate vol0 --to a1",
      "  backstay replicate vol0 --to a1 --rate-limit 20MiB/s --detach",
      "  backstay replicate vol0 --to a1 --start-at newest",
      "  backstay replicate vol0 --to a1 --merge",
      "  backstay replicate vol0 --to a1 --seed n1:/mnt/disk/vol0.img",
      "  backstay replicate vol0 --to cloud",
      "  backstay replicate vol0 --archive cloud --to a0 --gid 7"
    })
public final class ReplicateCommand extends SingleVolumeCommand {
  @Option(
      names = "--to",
      required = true,
      paramLabel = "SERVER",
      description = "The archive or bucket that receives the points.")
  private String to;

  @Option(
      names = "--start-at",
      paramLabel = "newest",
      description =
          "With 'newest', copy only the newest point if the destination archive has no point"
              + " to continue from.")
  private String startAt;

  @Option(
      names = "--seed",
      paramLabel = "[HOST:]PATH",
      converter = ServerPathConverter.class,
      description =
          "A file or device that already contains most of the volume, such as a restored copy"
              + " on a shipped disk. Must be on the destination archive's host. Only the"
              + " differences are sent.")
  private String seed;

  @Option(
      names = "--merge",
      description =
          "Merge adjacent diffs before sending. The destination archive receives all"
              + " snapshots, but fewer of the other points.")
  private boolean merge;

  @Mixin private BackupOptions options;
  @Mixin private PointOptions point;

  @Override
  public Integer call() throws Exception {
    if (startAt != null && !startAt.equals("newest"))
      throw new IllegalArgumentException(
          "--start-at must be 'newest', not '%s'".formatted(startAt));
    var input =
        new ReplicateWorkflow.Input(
            volume,
            to,
            options.archive.name(),
            options.rateLimit.rateText(),
            startAt,
            seed,
            merge ? true : null,
            point.isSpecified() ? point.selector(cliContext) : null);
    new DownloadSizeNotice(cliContext)
        .printEstimate(volume, options.archive.name(), input.pointSelector());
    return run(input, options.waitMode());
  }
}
