package io.backstay.cli.status;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.CurrentOperation;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

final class OperationFormatter {
  static final int LINES_MAX = 20;
  private static final String ALL = "backstay run list --open";

  private OperationFormatter() {}

  static List<String> lines(List<CurrentOperation> operations, Instant now) {
    List<String> lines = new ArrayList<>();
    operations.stream().limit(LINES_MAX).forEach(operation -> lines.add(line(operation, now)));
    int more = operations.size() - LINES_MAX;
    if (more > 0) lines.add("and %d more: %s".formatted(more, ALL));
    return lines;
  }

  private static String line(CurrentOperation operation, Instant now) {
    if (operation.waiting().isPresent())
      return "! %s: %s on %s is waiting for %s; see %s"
          .formatted(
              operation.volume(),
              operation.kind(),
              operation.server(),
              UnitFormat.localizeTimes(operation.waiting().get().text()),
              ALL);
    return "running: %s of %s at %s%s%s"
        .formatted(
            operation.kind(),
            operation.volume(),
            operation.server(),
            progressText(operation),
            operation.since().map(since -> ", since " + UnitFormat.time(since, now)).orElse(""));
  }

  private static String progressText(CurrentOperation operation) {
    long total = operation.bytesTotal().orElse(0L);
    if (total <= 0) return operation.step().map(step -> ", " + step).orElse("");
    return ", %d %%".formatted(Math.clamp(operation.bytesDone().orElse(0L) * 100 / total, 0, 100));
  }
}
