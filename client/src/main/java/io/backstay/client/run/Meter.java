package io.backstay.client.run;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** Computes speed and remaining time from the last few seconds of progress. */
public final class Meter {
  private static final Duration WINDOW = Duration.ofSeconds(10);

  private record Seen(long nanos, long done) {}

  private final Deque<Seen> seen = new ArrayDeque<>();

  /** Records one observation and drops those that are outside the window. */
  public void observe(long nanos, long done) {
    if (!seen.isEmpty() && done < seen.getLast().done()) seen.clear(); // A new step has started.
    seen.addLast(new Seen(nanos, done));
    while (seen.size() > 2 && nanos - seen.getFirst().nanos() > WINDOW.toNanos()) {
      seen.removeFirst();
    }
  }

  /** Returns 0 if the speed is not known yet. */
  public double bytesPerSecond() {
    if (seen.size() < 2) return 0;
    long nanos = seen.getLast().nanos() - seen.getFirst().nanos();
    return nanos <= 0 ? 0 : (seen.getLast().done() - seen.getFirst().done()) * 1e9 / nanos;
  }

  /**
   * The estimated time left; empty if there is no progress.
   *
   * @param total total bytes; if 0 (unknown), the result is empty
   */
  public Optional<Duration> remaining(long total) {
    double rate = bytesPerSecond();
    if (rate < 1 || total < seen.getLast().done()) return Optional.empty();
    return Optional.of(Duration.ofMillis((long) ((total - seen.getLast().done()) * 1000 / rate)));
  }
}
