package io.backstay.cli.pool;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.PoolResultFormatter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.YesOption;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.run.RunHandle;
import io.backstay.client.server.PoolClient;
import io.backstay.client.status.PoolStatus;
import io.backstay.diagnosis.RemedyStep.ChangePoolDisk.Action;
import io.backstay.model.BackstayException;
import io.backstay.model.PoolPathSyntax;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code disk status | fail | init | add | drain}. */
@Command(
    name = "disk",
    description = "Show, replace, add and remove the disks of an archive's pool.",
    footer = {
      "  backstay disk status a0",
      "  backstay disk fail a0 /mnt/d3",
      "  backstay disk init a0 /mnt/d3",
      "  backstay disk add a0 /mnt/d3"
    })
public final class DiskCommands {
  private DiskCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new DiskCommands())
        .addSubcommand(new Status().bindContext(cliContext))
        .addSubcommand(new MarkFailed().bindContext(cliContext))
        .addSubcommand(new Init().bindContext(cliContext))
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new Drain().bindContext(cliContext));
  }

  @Command(
      name = "status",
      description =
          "Show the state of each disk, how many more disks may fail, and what to do next.",
      footer = {"  backstay disk status", "  backstay disk status a0"})
  static final class Status extends CliCommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "ARCHIVE",
        description = "Name of the archive. Default: all archives that have a pool.")
    private String archive;

    @Override
    public Integer call() throws Exception {
      PoolClient client = cliContext.client().pools();
      PartialResult<List<PoolStatus>> pools =
          archive == null
              ? client.list()
              : new PartialResult<>(
                  List.of(new PoolStatus(archive, client.info(archive))), Map.of());
      boolean isUnknown = pools.value().isEmpty() && !pools.missing().isEmpty();
      return print(
          pools, all -> isUnknown ? "" : DiskStatusFormatter.format(all), "show the disks");
    }
  }

  /** A command about one disk. */
  abstract static class SingleDiskCommand extends CliCommand {
    @Parameters(index = "0", paramLabel = "ARCHIVE", description = "Name of the archive.")
    String archive;

    @Parameters(
        index = "1",
        paramLabel = "PATH",
        description = "The disk's mount point on the archive's host.")
    String path;
  }

  /** A command that changes a disk and follows the repair. */
  abstract static class DiskChangeCommand extends SingleDiskCommand {
    @Mixin private DetachOption detach;

    final int follow(RunHandle<?> run) throws BackstayException, IOException, InterruptedException {
      return new RunPrinter(cliContext).print(run, detach.waitMode());
    }
  }

  @Command(
      name = "fail",
      description =
          "Give up a disk for good. Its shards are rebuilt on spare disks; if there are none,"
              + " they are rebuilt when you add a disk. To remove a disk that still works, use"
              + " 'disk drain'. Exit code 9: some files are unreadable.",
      footer = "  backstay disk fail a0 /mnt/d3")
  static final class MarkFailed extends DiskChangeCommand {

    @Option(
        names = "--accept-loss",
        description = "Give up the disk even if files become unreadable without it.")
    private boolean acceptLoss;

    @Option(
        names = "--healthy",
        description = "Give up the disk although it works. Needed with --yes.")
    private boolean mayBeHealthy;

    @Mixin private YesOption yes;

    @Override
    public Integer call() throws Exception {
      PoolClient client = cliContext.client().pools();
      String disk = PoolPathSyntax.normalizeMountPoint(path);
      client.requireOperatorKey();
      boolean isHealthy = client.info(archive).isDiskHealthy(disk);
      String kind = isHealthy ? "healthy disk" : "disk";
      String lost = acceptLoss ? ", and the files that cannot be rebuilt without them" : "";
      if (!yes.isSet())
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(
                archive, "the shards on the %s %s of %s%s".formatted(kind, disk, archive, lost));
      return follow(
          client.failDisk(archive, disk, acceptLoss, mayBeHealthy || isHealthy && !yes.isSet()));
    }
  }

  @Command(
      name = "init",
      description =
          "Prepare a disk for 'disk add'. It must be a mounted, blank file system on a device"
              + " that no other disk of the pool uses. Otherwise it is refused and left unchanged.",
      footer = "  backstay disk init a0 /mnt/d3")
  static final class Init extends SingleDiskCommand {
    record Result(String archive, String path) {}

    @Override
    public Integer call() throws Exception {
      cliContext.client().pools().initDisk(archive, path);
      print(
          new Result(archive, PoolPathSyntax.normalizeMountPoint(path)),
          done ->
              "%s: %s is initialized; next: %s"
                  .formatted(
                      archive,
                      done.path(),
                      PoolResultFormatter.diskCommand(Action.ADD, archive, done.path())));
      return 0;
    }
  }

  @Command(
      name = "add",
      description =
          "Add an initialized disk to the pool, and rebuild missing shards on it. A disk that"
              + " replaces none takes new files; existing files are not moved. For a disk that is"
              + " being drained, this stops the drain. Exit code 9: some files are unreadable.",
      footer = "  backstay disk add a0 /mnt/d3")
  static final class Add extends DiskChangeCommand {
    @Override
    public Integer call() throws Exception {
      return follow(cliContext.client().pools().addDisk(archive, path));
    }
  }

  @Command(
      name = "drain",
      description =
          "Move a disk's shards to the other disks, then remove it from the pool. The files keep"
              + " their redundancy meanwhile. Exit code 3: the disk still holds shards.",
      footer = "  backstay disk drain a0 /mnt/d3")
  static final class Drain extends DiskChangeCommand {
    @Override
    public Integer call() throws Exception {
      return follow(cliContext.client().pools().drainDisk(archive, path));
    }
  }
}
