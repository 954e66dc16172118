package io.backstay.cli.point;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConcurrencyOption;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.volume.RequiredBackupKind;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code backup}, {@code backup full} and {@code backup hash}. */
@Command(
    name = "backup",
    description =
        "Back up volumes. A volume that has no point yet gets a full backup, and any other gets a"
            + " hash backup, which sends only the changes. If you name one volume whose continuous"
            + " backup is working, it gets a snapshot; among several volumes, it is skipped. Use a"
            + " subcommand to choose the kind.",
    footer = {"  backstay backup vol0", "  backstay backup 'vm*'", "  backstay backup full vol0"})
public class BackupCommand extends CliCommand {
  /** Optional for the parser, because the names follow the subcommand if there is one. */
  @Parameters(
      paramLabel = "NAME",
      arity = "0..*",
      description =
          "Names of volumes. '*' matches any characters; vm:NAME selects a virtual machine.")
  private List<String> volumes = List.of();

  @Mixin BackupOptions options;
  @Mixin private ConcurrencyOption concurrencyOption;
  @Spec private CommandSpec spec;

  private BackupCommand() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new BackupCommand().bindContext(cliContext))
        .addSubcommand(new Full().bindContext(cliContext))
        .addSubcommand(new Hash().bindContext(cliContext));
  }

  @Override
  public Integer call() throws Exception {
    if (volumes.isEmpty())
      throw new IllegalArgumentException(
          "specify a volume: %s NAME".formatted(spec.qualifiedName()));
    requireKindFirst();
    String names = String.join(",", volumes);
    if (!Names.isMultiVolumeSelector(names)) return run(input(names), options.waitMode());
    Map<String, Object> with = new TreeMap<>();
    if (options.rateLimit.rateText() != null) with.put("rateLimit", options.rateLimit.rateText());
    if (options.archive.name() != null) with.put("archive", options.archive.name());
    return run(
        new ForEachVolumeWorkflow.Input(
            names, batchType(), with, concurrencyOption.limit().orElse(null)),
        options.waitMode());
  }

  /** Names and options before the subcommand would otherwise be ignored. */
  private void requireKindFirst() {
    if (spec.parent().userObject() instanceof BackupCommand
        && !spec.parent().commandLine().getParseResult().matchedArgs().stream()
            .allMatch(ArgSpec::inherited))
      throw new IllegalArgumentException(
          "names and options must follow '%s'".formatted(spec.name()));
  }

  RunInput<?> input(String volume) throws BackstayException, IOException, InterruptedException {
    String archive = options.archive.name();
    // Validates the arguments before any server is contacted.
    var hash = new HashBackupWorkflow.Input(volume, options.rateLimit.rateText(), archive);
    ClientConnection connection = cliContext.client().connection();
    VolumeRecord record = VolumeLookup.require(connection.serverRpc(), volume);
    return switch (RequiredBackupKind.determine(connection, record, archive)) {
      case FULL -> new FullBackupWorkflow.Input(volume, options.rateLimit.rateText(), archive);
      case HASH -> hash;
      case NONE ->
          new SnapshotWorkflow.Input(
              volume, null, true, SnapshotCommands.Take.newRequestId(cliContext.env()));
    };
  }

  /** A batch of hash backups makes a full backup of each volume that has no point. */
  String batchType() {
    return HashBackupWorkflow.TYPE;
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
  static final class Full extends BackupCommand {
    @Override
    String batchType() {
      return FullBackupWorkflow.TYPE;
    }

    @Override
    RunInput<?> input(String volume) {
      return new FullBackupWorkflow.Input(
          volume, options.rateLimit.rateText(), options.archive.name());
    }
  }

  @Command(
      name = "hash",
      description =
          "Compare a volume with the archive's newest point, and send only what differs. All"
              + " points are kept. A logged volume needs this only after a gap in the log.",
      footer = "  backstay backup hash vol0 --rate-limit 100MiB/s")
  static final class Hash extends BackupCommand {

    @Override
    RunInput<?> input(String volume) {
      return new HashBackupWorkflow.Input(
          volume, options.rateLimit.rateText(), options.archive.name());
    }
  }
}
