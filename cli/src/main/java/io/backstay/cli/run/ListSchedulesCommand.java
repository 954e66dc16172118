package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.schedule.ScheduleSummary;
import io.backstay.policy.PerServerRunLimiter;
import io.backstay.policy.RetentionScheduleResolver;
import java.util.List;
import picocli.CommandLine.Command;

/** {@code schedule list}: lists the catalog's schedules, with their runs from Temporal. */
@Command(
    name = "list",
    description =
        "List schedules, with the time of the next run and the result of the last run. Exit"
            + " code 3: Temporal, which starts the runs, does not answer.",
    footer = "  backstay schedule list -o json")
final class ListSchedulesCommand extends CliCommand {

  @Override
  public Integer call() throws Exception {
    PartialResult<List<ScheduleSummary>> rows = cliContext.client().schedules().list();
    cliContext.output().printList(rows.value(), () -> table(rows.value()));
    rows.missing().values().forEach(cliContext::printProgress);
    return rows.missing().isEmpty() ? 0 : CommandError.EXIT_PARTIAL;
  }

  private static String table(List<ScheduleSummary> rows) {
    if (rows.isEmpty()) return "no schedules; for examples, see: backstay schedule add --help";
    Table table = new Table("schedule", "run", "volumes", "when", "next", "last", "outcome");
    for (ScheduleSummary row : rows)
      table.addRow(
          row.schedule(),
          run(row),
          row.volumes(),
          row.when(),
          row.paused() ? "paused" : row.next().map(UnitFormat::time).orElse(null),
          row.last().map(UnitFormat::time).orElse(null),
          row.outcome().orElse(null));
    return table.toString();
  }

  /** Such as "replicate to a1 at 50MiB/s, merged". */
  private static String run(ScheduleSummary row) {
    StringBuilder words = new StringBuilder(row.run());
    if (row.with().containsKey("to")) words.append(" to ").append(row.with().get("to"));
    if (row.with().containsKey("archive")) words.append(" at ").append(row.with().get("archive"));
    if (row.with().containsKey(RetentionScheduleResolver.AUTOMATIC))
      words.append(", by 'retention set'");
    if (row.with().containsKey("rateLimit"))
      words.append(" at ").append(row.with().get("rateLimit"));
    if (row.with().containsKey("merge")) words.append(", merged");
    if (row.concurrency() != PerServerRunLimiter.CONCURRENCY_DEFAULT)
      words.append(", %d at once".formatted(row.concurrency()));
    return words.toString();
  }
}
