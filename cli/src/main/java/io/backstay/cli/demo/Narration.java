package io.backstay.cli.demo;

import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Progress;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.run.Meter;
import io.backstay.client.run.RunProgress;
import io.backstay.host.group.Layout;
import io.backstay.seam.Time;
import java.io.PrintStream;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Prints what the demo does: one line per step, with the seconds since the start. */
final class Narration {
  private static final long PROGRESS_EVERY_NANOS = 1_000_000_000L;

  private final PrintStream to;
  private final Time time;
  private final long begun;
  private final AtomicLong lastProgress;
  private final Meter meter = new Meter();
  private final AtomicReference<Optional<String>> lastWaiting =
      new AtomicReference<>(Optional.empty());

  /** Prints to stdout, unless stdout is used for JSON. */
  Narration(Shell shell) {
    this.to = shell.output().format().forMachines() ? shell.err() : shell.out();
    this.time = shell.time();
    this.begun = time.nanos();
    this.lastProgress = new AtomicLong(begun);
  }

  double seconds() {
    return (time.nanos() - begun) / 1e9;
  }

  void step(String text) {
    to.println(String.format(Locale.ROOT, "[%6.1f s] %s", seconds(), text));
    to.flush();
  }

  void detail(String text) {
    to.println("           " + text);
    to.flush();
  }

  /** Prints at most one line per second. A reason for waiting is printed only when it changes. */
  void progress(RunProgress seen) {
    long now = time.nanos();
    meter.observe(now, seen.bytesDone());
    if (now - lastProgress.get() < PROGRESS_EVERY_NANOS) return;
    lastProgress.set(now);
    Optional<String> waiting =
        seen.waiting().map(value -> "waiting for " + Quantity.times(value.text()));
    boolean told = waiting.isPresent() && waiting.equals(lastWaiting.getAndSet(waiting));
    if (told) return;
    if (waiting.isPresent()) detail(waiting.get());
    else if (seen.bytesTotal() > 0) detail(Progress.numbers(seen, meter));
  }

  void heading(String text) {
    to.printf("%n%s%n", text);
  }

  void end(Demo.Result result, Layout layout) {
    heading("Every byte came back: after a mistake, a crash and the loss of an archive.");
    if (result.kept())
      to.printf(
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
      to.println(
          "The demo's group has been removed. To keep it and look around: backstay demo --no-cleanup");
    to.print(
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
    to.flush();
  }
}
