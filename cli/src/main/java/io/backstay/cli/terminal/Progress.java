package io.backstay.cli.terminal;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.connection.WaitingFor;
import io.backstay.client.run.Meter;
import io.backstay.client.run.RunProgress;
import io.backstay.policy.DurationText;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;

/** Shows a run's progress on stderr: a bar on a terminal, else a JSON line every ten seconds. */
public final class Progress {
  public static final Duration LINE_EVERY = Duration.ofSeconds(10);
  private static final int BAR_CELLS = 10;

  /**
   * One line of JSON.
   *
   * @param workflowId absent for a command that works on files
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record Line(
      Optional<String> workflowId,
      String step,
      long bytesDone,
      long bytesTotal,
      long bytesPerSecond,
      Optional<Long> etaSeconds,
      Optional<WaitingFor> waiting) {}

  /** What is printed to stderr. */
  public record Report(Line progress) {}

  /** Where to show the progress, and how often to poll the server (rule K4). */
  public enum Device {
    TERMINAL(Duration.ofSeconds(1)),
    FILE(LINE_EVERY.dividedBy(2));

    private final Duration askEvery;

    Device(Duration askEvery) {
      this.askEvery = askEvery;
    }
  }

  private final PrintStream err;
  private final Device device;
  private final Meter meter = new Meter();
  private final TerminalLine terminal;
  private Optional<Long> lastLineNanos = Optional.empty();
  private String waiting = "";

  public Progress(PrintStream err, Device device) {
    this.err = err;
    this.device = device;
    this.terminal = new TerminalLine(err);
  }

  public Duration askEvery() {
    return device.askEvery;
  }

  /**
   * @param nanos monotonic clock for durations
   */
  public void show(RunProgress snapshot, long nanos) {
    meter.observe(nanos, snapshot.bytesDone());
    switch (device) {
      case TERMINAL -> draw(snapshot);
      case FILE -> line(snapshot, nanos);
    }
  }

  private void line(RunProgress snapshot, long nanos) {
    if (lastLineNanos.isEmpty()) lastLineNanos = Optional.of(nanos);
    if (nanos - lastLineNanos.get() < LINE_EVERY.toNanos()) return;
    lastLineNanos = Optional.of(nanos);
    Line line =
        new Line(
            Optional.of(snapshot.workflowId()),
            snapshot.step(),
            snapshot.bytesDone(),
            snapshot.bytesTotal(),
            Math.round(meter.bytesPerSecond()),
            meter.remaining(snapshot.bytesTotal()).map(Duration::toSeconds),
            snapshot.waiting());
    err.println(Output.line(new Report(line)));
  }

  private void draw(RunProgress snapshot) {
    String found = snapshot.waiting().map(WaitingFor::text).map(Quantity::times).orElse("");
    // Ignore changing numbers, such as attempts or free space, so each reason is reported only
    // once.
    boolean isNews = !found.replaceAll("\\d", "").equals(waiting.replaceAll("\\d", ""));
    waiting = found;
    if (!found.isEmpty()) {
      if (isNews) terminal.say("waiting for " + found);
    } else if (snapshot.bytesTotal() <= 0) terminal.draw(snapshot.step());
    else terminal.draw("%s  %s".formatted(numbers(snapshot, meter), snapshot.step()));
  }

  /** Such as "[#####-----] 50 % 128.0 MiB of 256.0 MiB 64.0 MiB/s ETA 2 s". */
  public static String numbers(RunProgress snapshot, Meter meter) {
    double part = Math.min(1, (double) snapshot.bytesDone() / snapshot.bytesTotal());
    int full = (int) (part * BAR_CELLS);
    String eta =
        meter
            .remaining(snapshot.bytesTotal())
            .map(left -> "  ETA " + DurationText.text(left))
            .orElse("");
    return String.format(
        Locale.ROOT,
        "[%s%s] %3d %%  %s of %s  %s%s",
        "#".repeat(full),
        "-".repeat(BAR_CELLS - full),
        (int) (part * 100),
        Quantity.bytes(snapshot.bytesDone()),
        Quantity.bytes(snapshot.bytesTotal()),
        Quantity.rate(meter.bytesPerSecond()),
        eta);
  }

  /** Leaves the final progress bar on the screen. */
  public void end() {
    terminal.end();
  }
}
