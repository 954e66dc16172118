package io.backstay.client.run;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** Computes speed and remaining time from the last few seconds of progress. */
public final class ThroughputMeter {
  private static final Duration WINDOW = Duration.ofSeconds(10);

  private record Observation(long nanos, long done) {}

  private final Deque<Observation> samples = new ArrayDeque<>();

  /** Records one observation and drops those that are outside the window. */
  public void observe(long nanos, long done) {
    if (!samples.isEmpty() && done < samples.getLast().done())
      samples.clear(); // A new step has started.
    samples.addLast(new Observation(nanos, done));
    while (samples.size() > 2 && nanos - samples.getFirst().nanos() > WINDOW.toNanos()) {
      samples.removeFirst();
    }
  }

  /** Returns 0 if the speed is not known yet. */
  public double bytesPerSecond() {
    if (samples.size() < 2) return 0;
    long nanos = samples.getLast().nanos() - samples.getFirst().nanos();
    return nanos <= 0 ? 0 : (samples.getLast().done() - samples.getFirst().done()) * 1e9 / nanos;
  }

  /**
   * The estimated time left; empty if there is no progress.
   *
   * @param total total bytes; if 0 (unknown), the result is empty
   */
  public Optional<Duration> remainingTime(long total) {
    double rate = bytesPerSecond();
    if (rate < 1 || total < samples.getLast().done()) return Optional.empty();
    return Optional.of(
        Duration.ofMillis((long) ((total - samples.getLast().done()) * 1000 / rate)));
  }
}
