package io.backstay.cli.demo;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.ProgressPrinter;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.run.RunProgress;
import io.backstay.client.run.ThroughputMeter;
import io.backstay.host.group.GroupLayout;
import io.backstay.platform.Env;
import java.io.PrintStream;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Prints what the demo does: one line per step, with the seconds since the start. */
final class DemoPrinter {
  private static final long PROGRESS_INTERVAL_NANOS = 1_000_000_000L;

  private final PrintStream out;
  private final Env env;
  private final long begun;
  private final AtomicLong lastProgress;
  private final ThroughputMeter meter = new ThroughputMeter();
  private final AtomicReference<Optional<String>> lastWaiting =
      new AtomicReference<>(Optional.empty());

  /** Prints to stdout, unless stdout is used for JSON. */
  DemoPrinter(CliContext cliContext) {
    this.out =
        cliContext.output().format().isMachineReadable() ? cliContext.err() : cliContext.out();
    this.env = cliContext.env();
    this.begun = env.nanoTime();
    this.lastProgress = new AtomicLong(begun);
  }

  double elapsedSeconds() {
    return (env.nanoTime() - begun) / 1e9;
  }

  void printStep(String text) {
    out.println(String.format(Locale.ROOT, "[%6.1f s] %s", elapsedSeconds(), text));
    out.flush();
  }

  void printDetail(String text) {
    out.println("           " + text);
    out.flush();
  }

  /** Prints at most one line per second. A reason for waiting is printed only when it changes. */
  void printProgress(RunProgress seen) {
    long now = env.nanoTime();
    meter.observe(now, seen.bytesDone());
    if (now - lastProgress.get() < PROGRESS_INTERVAL_NANOS) return;
    lastProgress.set(now);
    Optional<String> waiting =
        seen.waiting().map(value -> "waiting for " + UnitFormat.localizeTimes(value.text()));
    boolean reported = waiting.isPresent() && waiting.equals(lastWaiting.getAndSet(waiting));
    if (reported) return;
    if (waiting.isPresent()) printDetail(waiting.get());
    else if (seen.bytesTotal() > 0) printDetail(ProgressPrinter.formatBar(seen, meter));
  }

  void printHeading(String text) {
    out.printf("%n%s%n", text);
  }

  void printSummary(Demo.Result result, GroupLayout layout) {
    printHeading("Every byte came back: after a mistake, a crash and the loss of an archive.");
    if (result.kept())
      out.printf(
          """

          The group is still running. Commands to try:
            export BACKSTAY_DIR=%s
            backstay status
            backstay point list %s
            backstay run list
            backstay down && rm -r %s && unset BACKSTAY_DIR
          Web console (the link is valid for 5 minutes; for a new one: backstay console):
            %s
          Temporal's web UI, with the workflows of this demo:
            %s
          """,
          layout.directory(),
          ContinuousBackupDemo.VOLUME,
          result.directory(),
          result.consoleUrl().orElseThrow(),
          result.uiUrl());
    else
      out.println(
          "The demo's group has been removed. To keep it and look around: backstay demo --no-cleanup");
    out.print(
        """

        To protect your own disk (in the source directory, type ./backstay):
          backstay up
          backstay volume add data --kind plain --device /path/to/disk.img
          backstay backup full data
          backstay policy add hourly --volumes data --every 1h --keep 14d
        For continuous backup, as root, add a logged volume and mount it:
          backstay volume add live --size 10G --attach
          mkfs.ext4 /dev/backstay/live
          backstay volume attach live --mount /mnt/live
        """);
    out.flush();
  }
}
