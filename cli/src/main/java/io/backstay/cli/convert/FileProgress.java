package io.backstay.cli.convert;

import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Progress;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.TerminalLine;
import io.backstay.client.run.Meter;
import io.backstay.client.run.RunProgress;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Optional;

/**
 * Shows the progress of a command that works on files without a run: on a terminal as a bar,
 * otherwise as one line of JSON every ten seconds. Both go to stderr.
 */
public final class FileProgress implements ProgressListener, AutoCloseable {
  private static final Duration BAR_EVERY = Duration.ofMillis(500);

  private final Shell shell;
  private final PrintStream err;
  private final boolean watched;
  private final Meter meter = new Meter();
  private final TerminalLine terminal;
  private long lastNanos;

  public FileProgress(Shell shell) {
    this.shell = shell;
    this.err = shell.err();
    this.terminal = new TerminalLine(err);
    this.watched = shell.watched();
    this.lastNanos = shell.time().nanos();
  }

  @Override
  public void at(String step, long bytesDone, long bytesTotal) {
    long nanos = shell.time().nanos();
    Duration every = watched ? BAR_EVERY : Progress.LINE_EVERY;
    if (nanos - lastNanos < every.toNanos()) return;
    lastNanos = nanos;
    meter.observe(nanos, bytesDone);
    if (watched) terminal.draw(bar(step, bytesDone, bytesTotal));
    else err.println(Output.line(new Progress.Report(line(step, bytesDone, bytesTotal))));
  }

  private Progress.Line line(String step, long bytesDone, long bytesTotal) {
    return new Progress.Line(
        Optional.empty(),
        step,
        bytesDone,
        bytesTotal,
        Math.round(meter.bytesPerSecond()),
        bytesTotal == 0 ? Optional.empty() : meter.remaining(bytesTotal).map(Duration::toSeconds),
        Optional.empty());
  }

  private String bar(String step, long bytesDone, long bytesTotal) {
    if (bytesTotal == 0)
      return "%s  %s  %s"
          .formatted(Quantity.bytes(bytesDone), Quantity.rate(meter.bytesPerSecond()), step);
    RunProgress snapshot = new RunProgress("", step, bytesDone, bytesTotal, Optional.empty());
    return "%s  %s".formatted(Progress.numbers(snapshot, meter), step);
  }

  /** Leaves the final progress bar on the screen. */
  @Override
  public void close() {
    terminal.end();
  }
}
