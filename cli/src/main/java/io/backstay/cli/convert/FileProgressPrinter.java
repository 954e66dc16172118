package io.backstay.cli.convert;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.ProgressPrinter;
import io.backstay.cli.terminal.TerminalLine;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.run.RunProgress;
import io.backstay.client.run.ThroughputMeter;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Optional;

/**
 * Shows the progress of a command that works on files without a run: on a terminal as a bar,
 * otherwise as one line of JSON every ten seconds. Both go to stderr.
 */
public final class FileProgressPrinter implements ProgressListener, AutoCloseable {
  private static final Duration BAR_INTERVAL = Duration.ofMillis(500);

  private final CliContext cliContext;
  private final PrintStream err;
  private final boolean isTerminal;
  private final ThroughputMeter meter = new ThroughputMeter();
  private final TerminalLine terminal;
  private long lastNanos;

  public FileProgressPrinter(CliContext cliContext) {
    this.cliContext = cliContext;
    this.err = cliContext.err();
    this.terminal = new TerminalLine(err);
    this.isTerminal = cliContext.isStderrTerminal();
    this.lastNanos = cliContext.env().nanoTime();
  }

  @Override
  public void onProgress(String step, long bytesDone, long bytesTotal) {
    long nanos = cliContext.env().nanoTime();
    Duration every = isTerminal ? BAR_INTERVAL : ProgressPrinter.LINE_INTERVAL;
    if (nanos - lastNanos < every.toNanos()) return;
    lastNanos = nanos;
    meter.observe(nanos, bytesDone);
    if (isTerminal) terminal.draw(bar(step, bytesDone, bytesTotal));
    else
      err.println(
          Output.compactJson(new ProgressPrinter.JsonEnvelope(line(step, bytesDone, bytesTotal))));
  }

  private ProgressPrinter.JsonLine line(String step, long bytesDone, long bytesTotal) {
    return new ProgressPrinter.JsonLine(
        Optional.empty(),
        step,
        bytesDone,
        bytesTotal,
        Math.round(meter.bytesPerSecond()),
        bytesTotal == 0
            ? Optional.empty()
            : meter.remainingTime(bytesTotal).map(Duration::toSeconds),
        Optional.empty());
  }

  private String bar(String step, long bytesDone, long bytesTotal) {
    if (bytesTotal == 0)
      return "%s  %s  %s"
          .formatted(UnitFormat.bytes(bytesDone), UnitFormat.rate(meter.bytesPerSecond()), step);
    RunProgress snapshot = new RunProgress("", step, bytesDone, bytesTotal, Optional.empty());
    return "%s  %s".formatted(ProgressPrinter.formatBar(snapshot, meter), step);
  }

  /** Leaves the final progress bar on the screen. */
  @Override
  public void close() {
    terminal.finish();
  }
}
