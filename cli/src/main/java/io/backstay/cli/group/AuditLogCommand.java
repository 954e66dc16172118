package io.backstay.cli.group;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.PartialResult;
import io.backstay.host.group.FileAuditLog;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.AuditEntry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code group log}. */
@Command(
    name = "log",
    description =
        "Show who ran which command, when, on which host, and with what result. Covers all"
            + " hosts and every command that makes changes, even if it failed. The newest is last."
            + " For scheduled runs, see 'backstay run list'. Exit code 3: a host did not answer.",
    footer = {"  backstay group log", "  backstay group log --last 100 -o json"})
public final class AuditLogCommand extends CliCommand {
  @Option(
      names = "--last",
      paramLabel = "N",
      defaultValue = "20",
      description = "Number of commands to show. Default: 20. At most 1000.")
  private int last;

  @Override
  public Integer call() throws Exception {
    if (last < 1 || last > FileAuditLog.SHOWN_MAX)
      throw new IllegalArgumentException(
          "--last %d: expected a number from 1 to %d".formatted(last, FileAuditLog.SHOWN_MAX));
    GroupConfigFile group = cliContext.localGroup().readGroupFile();
    List<AuditEntry> all = new ArrayList<>(new FileAuditLog(cliContext.layout()).newest(last));
    PartialResult<List<AuditEntry>> others =
        group.hosts().isPresent()
            ? cliContext.localGroup().client(group).servers().remoteAuditEntries(group.host(), last)
            : new PartialResult<>(List.of(), Map.of());
    all.addAll(others.value());
    // With several catalog nodes, a command is logged on each of their hosts.
    Set<List<Object>> seen = new HashSet<>();
    all.removeIf(audit -> !seen.add(List.of(audit.at(), audit.user(), audit.command())));
    all.sort(Comparator.comparing(AuditEntry::at));
    List<AuditEntry> newest = all.subList(Math.max(0, all.size() - last), all.size());
    cliContext.output().printList(newest, () -> text(newest));
    return PartialResultWarning.reportFailedServers(
        cliContext.output(), others, "show the commands of all hosts");
  }

  static String text(List<AuditEntry> commands) {
    Table table = new Table("time", "user", "host", "result", "command");
    for (AuditEntry audit : commands)
      table.addRow(
          UnitFormat.time(audit.at()),
          audit.user(),
          audit.host(),
          result(audit.exit()),
          audit.command());
    return commands.isEmpty() ? "no changes have been made yet" : table.toString();
  }

  private static String result(int exit) {
    return switch (exit) {
      case 0 -> "done";
      case 3 -> "partly done";
      case 4, 7, 12 -> "refused";
      case 5 -> "cancelled";
      case 130 -> "detached";
      default -> "failed, exit code " + exit;
    };
  }
}
