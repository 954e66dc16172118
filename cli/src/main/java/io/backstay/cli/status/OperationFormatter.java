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
    operations.stream().limit(LINES_MAX).forEach(one -> lines.add(line(one, now)));
    int more = operations.size() - LINES_MAX;
    if (more > 0) lines.add("and %d more: %s".formatted(more, ALL));
    return lines;
  }

  private static String line(CurrentOperation one, Instant now) {
    if (one.waiting().isPresent())
      return "! %s: %s on %s is waiting for %s; see %s"
          .formatted(
              one.volume(),
              one.kind(),
              one.server(),
              UnitFormat.localizeTimes(one.waiting().get().text()),
              ALL);
    return "running: %s of %s at %s%s%s"
        .formatted(
            one.kind(),
            one.volume(),
            one.server(),
            progressText(one),
            one.since().map(since -> ", since " + UnitFormat.time(since, now)).orElse(""));
  }

  private static String progressText(CurrentOperation one) {
    long total = one.bytesTotal().orElse(0L);
    if (total <= 0) return one.step().map(step -> ", " + step).orElse("");
    return ", %d %%".formatted(Math.clamp(one.bytesDone().orElse(0L) * 100 / total, 0, 100));
  }
}
