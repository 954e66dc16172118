package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.AtOnce;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.terminal.ResultText;
import io.backstay.workflow.FullBackup;
import io.backstay.workflow.HashBackup;
import java.util.List;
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

  /** Common part of both commands. */
  abstract static class Backup extends ShellCommand {
    @Parameters(
        paramLabel = "NAME",
        arity = "1..*",
        description = "Names of volumes. '*' stands for any characters.")
    List<String> volumes;

    @Mixin BackupOptions options;
    @Mixin AtOnce atOnce;
  }

  @Command(
      name = "full",
      description =
          "Copy the whole volume to its archive. This makes a new restorable point. If a "
              + "server dies meanwhile, the backup continues where it was.",
      footer = {
        "  backstay backup full vol0 --rate-limit 100MiB/s",
        "  backstay backup full vol0 --detach; backstay run wait full-backup/vol0"
      })
  public static final class Full extends Backup {
    @Override
    public Integer call() throws Exception {
      return options.run(
          shell,
          volumes,
          atOnce,
          FullBackup.class,
          volume -> new FullBackup.Input(volume, options.rateLimit, options.archive),
          Full::text);
    }

    public static String text(ObjectNode result) {
      return ResultText.of(
          result,
          result.path("bytesResent").asLong() == 0
              ? "{volume}: gid {gid} is restorable, the volume as of {time:time} ({bytesRead:bytes}"
                  + " read, {bytesSent:bytes} sent, {seconds:s})"
              : "{volume}: gid {gid} is restorable, the volume as of {time:time} ({bytesRead:bytes}"
                  + " read, {bytesSent:bytes} sent, {bytesResent:bytes} of it again,"
                  + " {seconds:s})");
    }
  }

  @Command(
      name = "hash",
      description =
          "Compare a volume with the newest point of its archive and send only what differs. "
              + "All points stay. A logged volume needs it only after a gap in the log.",
      footer = "  backstay backup hash vol0 --rate-limit 100MiB/s")
  public static final class Hash extends Backup {
    @Override
    public Integer call() throws Exception {
      return options.run(
          shell,
          volumes,
          atOnce,
          HashBackup.class,
          volume -> new HashBackup.Input(volume, options.rateLimit, options.archive),
          Hash::text);
    }

    public static String text(ObjectNode result) {
      return ResultText.of(
          result,
          "{volume}: gid {gid} is restorable, the volume as of {time:time} ({bytesCompared:bytes}"
              + " compared, {bytesSent:bytes} sent, {seconds:s})");
    }
  }
}
