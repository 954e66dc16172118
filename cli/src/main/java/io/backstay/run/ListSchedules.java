package io.backstay.run;

import io.backstay.command.GroupConnection;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.model.Names;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.Lateness;
import io.backstay.policy.RetentionSchedules;
import io.backstay.policy.Turns;
import io.backstay.terminal.Failure;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogSchedules;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunKey;
import io.backstay.worker.Runs;
import io.backstay.worker.Schedules;
import io.backstay.worker.TemporalSchedules.Found;
import io.backstay.workflow.ForEachVolume;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import picocli.CommandLine.Command;

/** {@code schedule list}: the schedules of the catalog, with their runs from Temporal. */
@Command(
    name = "list",
    description =
        "List schedules, with their next run and the result of the last one. Exit code "
            + "3: Temporal, which starts the runs, does not answer.",
    footer = "  backstay schedule list -o json")
final class ListSchedules extends ShellCommand {
  /**
   * A line of the list.
   *
   * @param with options for its runs
   * @param next empty if the schedule is paused, or Temporal does not answer
   * @param outcome of the last run: running, completed, or why it failed
   */
  record Row(
      String schedule,
      String run,
      Map<String, Object> with,
      String volumes,
      String when,
      int atOnce,
      boolean paused,
      Optional<Instant> next,
      Optional<Instant> last,
      Optional<String> outcome,
      long missed) {}

  @Override
  public Integer call() throws Exception {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      List<ScheduleRecord> records = new CatalogSchedules(servers).all();
      List<Row> rows = new ArrayList<>();
      Optional<String> away = Optional.empty();
      try {
        Runs runs = connection.runs(group);
        Schedules schedules = runs.schedules(servers);
        for (ScheduleRecord record : records)
          rows.add(row(record, schedules.found(record.name()), runs));
      } catch (UnreachableException e) {
        String what =
            connection.operator().exist()
                ? "no run begins, Temporal cannot be reached"
                : "their runs are not shown";
        away = Optional.of(what + ": " + e.getMessage());
        rows.clear();
        for (ScheduleRecord record : records) rows.add(row(record));
      }
      shell.output().list(rows, () -> table(rows));
      away.ifPresent(why -> shell.output().say("backstay: " + why));
      return away.isPresent() ? Failure.EXIT_PARTIAL : 0;
    }
  }

  private static Row row(ScheduleRecord record) {
    return new Row(
        record.name(),
        ScheduleCommands.Kind.word(record.run()),
        shown(record.with()),
        record.volumes(),
        Lateness.words(record.when()),
        record.atOnce().orElse(Turns.AT_ONCE_DEFAULT),
        record.paused(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        0);
  }

  /** Removes signatures, which are of no use to people. */
  private static Map<String, Object> shown(Map<String, Object> with) {
    Map<String, Object> shown = new TreeMap<>(with);
    shown.remove("grant");
    return shown;
  }

  private static Row row(ScheduleRecord record, Optional<Found> found, Runs runs)
      throws UnreachableException, RefusedException {
    Row plain = row(record);
    if (found.isEmpty()) return plain;
    Found its = found.get();
    return new Row(
        plain.schedule,
        plain.run,
        plain.with,
        plain.volumes,
        plain.when,
        plain.atOnce,
        its.paused(),
        its.paused() ? Optional.empty() : its.next(),
        its.last(),
        its.lastRun().isPresent()
            ? Optional.of(outcome(runs, its.lastRun().get()))
            : Optional.empty(),
        its.missed());
  }

  private static String outcome(Runs runs, RunKey run) throws UnreachableException {
    return runs.await(run, Duration.ofMillis(1))
        .map(outcome ->
            switch (outcome) {
              case Outcome.Completed done -> completed(done.as(ForEachVolume.Result.class));
              case Outcome.Failed failed ->
                  "%s: %s".formatted(failed.refusal().message(), failed.refusal().found());
              case Outcome.Cancelled _ -> "cancelled";
              case Outcome.Terminated _ -> "terminated";
            })
        .orElse("running");
  }

  private static String completed(ForEachVolume.Result result) {
    return result.skipped().isEmpty()
        ? "completed"
        : "completed; skipped as still busy: " + Names.some(result.skipped());
  }

  private static String table(List<Row> rows) {
    if (rows.isEmpty()) return "no schedules; backstay schedule add --help shows examples";
    Table table = new Table("schedule", "run", "volumes", "when", "next", "last", "outcome");
    for (Row row : rows)
      table.row(
          row.schedule,
          run(row),
          row.volumes,
          row.when,
          row.paused ? "paused" : row.next.map(Quantity::time).orElse(null),
          row.last.map(Quantity::time).orElse(null),
          row.outcome.orElse(null));
    return table.toString();
  }

  /** Such as "replicate to a1 at 50MiB/s, merged". */
  private static String run(Row row) {
    StringBuilder words = new StringBuilder(row.run);
    if (row.with.containsKey("to")) words.append(" to ").append(row.with.get("to"));
    if (row.with.containsKey("archive")) words.append(" at ").append(row.with.get("archive"));
    if (row.with.containsKey(RetentionSchedules.AUTOMATIC)) words.append(", by 'retain set'");
    if (row.with.containsKey("rateLimit")) words.append(" at ").append(row.with.get("rateLimit"));
    if (row.with.containsKey("merge")) words.append(", merged");
    if (row.atOnce != Turns.AT_ONCE_DEFAULT) words.append(", %d at once".formatted(row.atOnce));
    return words.toString();
  }
}
