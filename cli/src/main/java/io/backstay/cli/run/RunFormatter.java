package io.backstay.cli.run;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.run.EarlierRun;
import io.backstay.client.run.RunReport;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

final class RunFormatter {
  /** Fields that are shown elsewhere or are of no interest to users. */
  private static final Set<String> HIDDEN = Set.of("workflowId", "runId", "grant");

  private static final String NEW_LINE = System.lineSeparator();

  /** Aligns the continuation lines of a value with its first line. */
  private static final String CONTINUED = "\n" + " ".repeat(15);

  private RunFormatter() {}

  static String format(RunReport run) {
    StringBuilder text = new StringBuilder();
    text.append(
        "%s: %s, %s".formatted(run.workflowId(), run.workflowType(), run.state().description()));
    text.append(run.ended().isPresent() ? " at " : " since ");
    text.append(UnitFormat.time(run.ended().orElse(run.started())));
    line(text, "run", Optional.of(run.runId()));
    line(text, "input", Optional.of(formatFields(run.input())));
    line(text, "plan", run.plan());
    line(text, "step", run.step());
    line(text, "progress", run.progress().map(RunFormatter::progressText));
    line(text, "operation", run.operation().map(id -> id + " at " + run.server().orElse("?")));
    run.waiting()
        .forEach(reason ->
            text.append(NEW_LINE + "  waiting for " + UnitFormat.localizeTimes(reason.text())));
    line(text, "alarm", run.alarm());
    run.flags().forEach(flag -> line(text, "flag", Optional.of(flag.toString())));
    line(
        text,
        "result",
        run.result()
            .map(json ->
                run.typedResult()
                    .flatMap(ResultFormatter::format)
                    .orElseGet(() -> formatFields(json))));
    run.error()
        .ifPresent(
            commandError -> text.append(NEW_LINE).append(Output.formatFailure(commandError)));
    if (!run.earlier().isEmpty()) text.append(NEW_LINE + NEW_LINE).append(table(run.earlier()));
    return text.toString();
  }

  private static String progressText(RunReport.Progress progress) {
    return "%s of %s stored, %s sent, %s of it resent"
        .formatted(
            UnitFormat.bytes(progress.bytesDone()),
            UnitFormat.bytes(progress.bytesTotal()),
            UnitFormat.bytes(progress.bytesSent()),
            UnitFormat.bytes(progress.bytesResent()));
  }

  private static void line(StringBuilder text, String what, Optional<String> value) {
    value.ifPresent(found ->
        text.append(NEW_LINE)
            .append("  %-12s %s".formatted(what + ":", found.replace("\n", CONTINUED))));
  }

  private static String table(List<EarlierRun> runs) {
    Table table = new Table("earlier run", "state", "started", "ended", "result");
    for (EarlierRun run : runs)
      table.addRow(
          run.runId(),
          run.state().description(),
          UnitFormat.time(run.started()),
          run.ended().map(UnitFormat::time).orElse(null),
          describe(run));
    return table.toString();
  }

  /** The run's error message or resulting gid; null if it has neither. */
  private static String describe(EarlierRun run) {
    if (run.error().isPresent()) return run.error().get().message();
    return run.result()
        .filter(json -> json.hasNonNull("gid"))
        .map(json -> "gid " + json.get("gid").asLong())
        .orElse(null);
  }

  /** Such as "volume vol0, rateLimit 100MiB/s". */
  static String formatFields(JsonNode object) {
    return object
        .propertyStream()
        .filter(field -> !HIDDEN.contains(field.getKey()) && !field.getValue().isNull())
        .map(field -> field.getKey() + " " + value(field.getValue()))
        .collect(Collectors.joining(", "));
  }

  private static String value(JsonNode value) {
    if (value.isObject()) return "(" + formatFields(value) + ")";
    if (!value.isArray()) return value.asText();
    return value.isEmpty()
        ? "none"
        : value.valueStream().map(RunFormatter::value).collect(Collectors.joining(" "));
  }
}
