package io.backstay.cli.point;

import io.backstay.cli.command.AtOnce;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.model.Names;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code backup full} and {@code backup hash}. */
@Command(
    name = "backup",
    description = "Back up volumes.",
    footer = {"  backstay backup full vol0", "  backstay backup hash 'vm*'"})
public final class BackupCommands {
  private BackupCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new BackupCommands())
        .addSubcommand(new Full().in(shell))
        .addSubcommand(new Hash().in(shell));
  }

  abstract static class Backup extends ShellCommand {
    @Parameters(
        paramLabel = "NAME",
        arity = "1..*",
        description =
            "Names of volumes. '*' matches any characters; vm:NAME selects a virtual machine.")
    List<String> volumes;

    @Mixin BackupOptions options;
    @Mixin AtOnce atOnce;

    abstract RunInput<?> input(String volume);

    @Override
    public Integer call() throws Exception {
      String names = String.join(",", volumes);
      if (!Names.isSeveral(names)) return run(input(names), options.stay());
      Map<String, Object> with = new TreeMap<>();
      if (options.rateLimit != null) with.put("rateLimit", options.rateLimit);
      if (options.archive != null) with.put("archive", options.archive);
      String type = input("any").workflowType();
      return run(
          new ForEachVolumeWorkflow.Input(names, type, with, atOnce.number().orElse(null)),
          options.stay());
    }
  }

  @Command(
      name = "full",
      description =
          "Copy the whole volume to its archive. This creates a new restorable point. If a"
              + " server crashes during the backup, the backup resumes where it stopped.",
      footer = {
        "  backstay backup full vol0 --rate-limit 100MiB/s",
        "  backstay backup full vol0 --detach; backstay run wait full-backup/vol0"
      })
  public static final class Full extends Backup {

    @Override
    RunInput<?> input(String volume) {
      return new FullBackupWorkflow.Input(volume, options.rateLimit, options.archive);
    }
  }

  @Command(
      name = "hash",
      description =
          "Compare a volume with the archive's newest point, and send only what differs. All"
              + " points are kept. A logged volume needs this only after a gap in the log.",
      footer = "  backstay backup hash vol0 --rate-limit 100MiB/s")
  public static final class Hash extends Backup {

    @Override
    RunInput<?> input(String volume) {
      return new HashBackupWorkflow.Input(volume, options.rateLimit, options.archive);
    }
  }
}
