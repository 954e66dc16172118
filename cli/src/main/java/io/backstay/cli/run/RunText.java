package io.backstay.cli.run;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.ResultTexts;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.run.EarlierRun;
import io.backstay.client.run.RunReport;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

final class RunText {
  /** Fields that are shown elsewhere or are of no interest to users. */
  private static final Set<String> HIDDEN = Set.of("workflowId", "runId", "grant");

  private static final String NEW_LINE = System.lineSeparator();

  /** Aligns the continuation lines of a value with its first line. */
  private static final String CONTINUED = "\n" + " ".repeat(15);

  private RunText() {}

  static String of(RunReport run) {
    StringBuilder text = new StringBuilder();
    text.append("%s: %s, %s".formatted(run.workflowId(), run.workflowType(), run.state().words()));
    text.append(run.ended().isPresent() ? " at " : " since ");
    text.append(Quantity.time(run.ended().orElse(run.started())));
    line(text, "run", Optional.of(run.runId()));
    line(text, "input", Optional.of(fields(run.input())));
    line(text, "plan", run.plan());
    line(text, "step", run.step());
    line(text, "progress", run.progress().map(RunText::far));
    line(text, "operation", run.operation().map(id -> id + " at " + run.server().orElse("?")));
    run.waiting()
        .forEach(one -> text.append(NEW_LINE + "  waiting for " + Quantity.times(one.text())));
    line(text, "alarm", run.alarm());
    run.flags().forEach(flag -> line(text, "flag", Optional.of(flag.toString())));
    line(
        text,
        "result",
        run.result()
            .map(json -> run.typedResult().flatMap(ResultTexts::of).orElseGet(() -> fields(json))));
    run.error().ifPresent(failure -> text.append(NEW_LINE).append(Output.text(failure)));
    if (!run.earlier().isEmpty()) text.append(NEW_LINE + NEW_LINE).append(table(run.earlier()));
    return text.toString();
  }

  private static String far(RunReport.Progress progress) {
    return "%s of %s stored, %s sent, %s of it resent"
        .formatted(
            Quantity.bytes(progress.bytesDone()),
            Quantity.bytes(progress.bytesTotal()),
            Quantity.bytes(progress.bytesSent()),
            Quantity.bytes(progress.bytesResent()));
  }

  private static void line(StringBuilder text, String what, Optional<String> value) {
    value.ifPresent(found ->
        text.append(NEW_LINE)
            .append("  %-12s %s".formatted(what + ":", found.replace("\n", CONTINUED))));
  }

  private static String table(List<EarlierRun> runs) {
    Table table = new Table("earlier run", "state", "started", "ended", "result");
    for (EarlierRun run : runs)
      table.row(
          run.runId(),
          run.state().words(),
          Quantity.time(run.started()),
          run.ended().map(Quantity::time).orElse(null),
          words(run));
    return table.toString();
  }

  /** The run's error message or resulting gid; null if it has neither. */
  private static String words(EarlierRun run) {
    if (run.error().isPresent()) return run.error().get().message();
    return run.result()
        .filter(json -> json.hasNonNull("gid"))
        .map(json -> "gid " + json.get("gid").asLong())
        .orElse(null);
  }

  /** Such as "volume vol0, rateLimit 100MiB/s". */
  static String fields(JsonNode object) {
    return object
        .propertyStream()
        .filter(field -> !HIDDEN.contains(field.getKey()) && !field.getValue().isNull())
        .map(field -> field.getKey() + " " + value(field.getValue()))
        .collect(Collectors.joining(", "));
  }

  private static String value(JsonNode value) {
    if (value.isObject()) return "(" + fields(value) + ")";
    if (!value.isArray()) return value.asText();
    return value.isEmpty()
        ? "none"
        : value.valueStream().map(RunText::value).collect(Collectors.joining(" "));
  }
}
