package io.backstay.cli.demo;

import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Progress;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.run.Meter;
import io.backstay.client.run.RunProgress;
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

  void end(Demo.Proof proof, DemoDirectory place) {
    step(
        "every byte was restored, even though the archive server was killed in the middle of"
            + " each backup");
    proof.continuous().ifPresent(this::tell);
    String group = place.layout().directory().toString();
    if (!place.kept()) {
      detail("Nothing is left running. To keep the group and look around:");
      detail("  backstay demo --keep");
      return;
    }
    String volume = proof.plain().volume();
    detail(
        "The group is still running. Temporal web UI, with the runs of this demo: "
            + proof.uiUrl());
    proof
        .secondCopy()
        .ifPresent(copy ->
            detail(
                "The web UI also lets you view and pause the schedule '%s'."
                    .formatted(copy.schedule())));
    detail("Commands to try next:");
    detail("  export BACKSTAY_DIR=" + group);
    detail("  backstay status");
    detail("  backstay run list");
    detail("  backstay run show full-backup/" + volume);
    detail("  backstay verify " + volume);
    detail("  backstay backup full " + volume);
    proof.continuous().ifPresent(this::tryNext);
    if (proof.secondCopy().isPresent()) detail("  backstay schedule list");
    detail("  backstay down && rm -r " + place.directory());
    proof
        .consoleUrl()
        .ifPresent(url -> {
          detail(
              "To see all this in the web console, open this link within 5 minutes (for a new one: backstay console):");
          detail("  " + url);
        });
  }

  private void tell(ContinuousAct.Proof proof) {
    detail(
        "%s: %d of %d letters were recovered %.1f s after the request, as they were %.2f s before the mistake"
            .formatted(
                proof.volume(),
                proof.rowsBack(),
                proof.rows(),
                proof.exportedAfterSeconds(),
                proof.gapSeconds()));
  }

  private void tryNext(ContinuousAct.Proof proof) {
    String volume = proof.volume();
    detail("  backstay volume show " + volume);
    detail("  backstay point list %s --last 10".formatted(volume));
    detail("  backstay export %s --gid %d".formatted(volume, proof.gid()));
    detail(
        "  backstay restore %s --at '%s' --to /path/to/new-file".formatted(volume, proof.time()));
  }
}
