package io.backstay.cli.terminal;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.client.run.RunProgress;
import io.backstay.client.run.ThroughputMeter;
import io.backstay.policy.DurationFormatter;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;

/** Shows a run's progress on stderr: a bar on a terminal, else a JSON line every ten seconds. */
public final class ProgressPrinter {
  public static final Duration LINE_INTERVAL = Duration.ofSeconds(10);
  private static final int BAR_CELLS = 10;

  /**
   * One line of JSON.
   *
   * @param workflowId absent for a command that works on files
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record JsonLine(
      Optional<String> workflowId,
      String step,
      long bytesDone,
      long bytesTotal,
      long bytesPerSecond,
      Optional<Long> etaSeconds,
      Optional<RunWaitReason> waiting) {}

  /** What is printed to stderr. */
  public record JsonEnvelope(JsonLine progress) {}

  /** Where to show the progress, and how often to poll the server. */
  public enum DisplayMode {
    TERMINAL(Duration.ofSeconds(1)),
    FILE(LINE_INTERVAL.dividedBy(2));

    private final Duration pollInterval;

    DisplayMode(Duration pollInterval) {
      this.pollInterval = pollInterval;
    }
  }

  private final PrintStream err;
  private final DisplayMode mode;
  private final ThroughputMeter meter = new ThroughputMeter();
  private final TerminalLine terminal;
  private Optional<Long> lastLineNanos = Optional.empty();
  private String waiting = "";

  public ProgressPrinter(PrintStream err, DisplayMode mode) {
    this.err = err;
    this.mode = mode;
    this.terminal = new TerminalLine(err);
  }

  public Duration pollInterval() {
    return mode.pollInterval;
  }

  /**
   * @param nanos monotonic clock for durations
   */
  public void show(RunProgress snapshot, long nanos) {
    meter.observe(nanos, snapshot.bytesDone());
    switch (mode) {
      case TERMINAL -> draw(snapshot);
      case FILE -> line(snapshot, nanos);
    }
  }

  private void line(RunProgress snapshot, long nanos) {
    if (lastLineNanos.isEmpty()) lastLineNanos = Optional.of(nanos);
    if (nanos - lastLineNanos.get() < LINE_INTERVAL.toNanos()) return;
    lastLineNanos = Optional.of(nanos);
    JsonLine line =
        new JsonLine(
            Optional.of(snapshot.workflowId()),
            snapshot.step(),
            snapshot.bytesDone(),
            snapshot.bytesTotal(),
            Math.round(meter.bytesPerSecond()),
            meter.remainingTime(snapshot.bytesTotal()).map(Duration::toSeconds),
            snapshot.waiting());
    err.println(Output.compactJson(new JsonEnvelope(line)));
  }

  private void draw(RunProgress snapshot) {
    String found =
        snapshot.waiting().map(RunWaitReason::text).map(UnitFormat::localizeTimes).orElse("");
    // Ignore changing numbers, such as attempts or free space, so each reason is reported only
    // once.
    boolean hasChanged = !found.replaceAll("\\d", "").equals(waiting.replaceAll("\\d", ""));
    waiting = found;
    if (!found.isEmpty()) {
      if (hasChanged) terminal.printMessage("waiting for " + found);
    } else if (snapshot.bytesTotal() <= 0) terminal.draw(snapshot.step());
    else terminal.draw("%s  %s".formatted(formatBar(snapshot, meter), snapshot.step()));
  }

  /** Such as "[#####-----] 50 % 128.0 MiB of 256.0 MiB 64.0 MiB/s ETA 2 s". */
  public static String formatBar(RunProgress snapshot, ThroughputMeter meter) {
    double part = Math.min(1, (double) snapshot.bytesDone() / snapshot.bytesTotal());
    int full = (int) (part * BAR_CELLS);
    String eta =
        meter
            .remainingTime(snapshot.bytesTotal())
            .map(left -> "  ETA " + DurationFormatter.format(left))
            .orElse("");
    return String.format(
        Locale.ROOT,
        "[%s%s] %3d %%  %s of %s  %s%s",
        "#".repeat(full),
        "-".repeat(BAR_CELLS - full),
        (int) (part * 100),
        UnitFormat.bytes(snapshot.bytesDone()),
        UnitFormat.bytes(snapshot.bytesTotal()),
        UnitFormat.rate(meter.bytesPerSecond()),
        eta);
  }

  /** Leaves the final progress bar on the screen. */
  public void finish() {
    terminal.finish();
  }
}
