package io.backstay.roles;

import io.backstay.seam.Gate;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import io.backstay.twin.OtherGate;
import java.time.Duration;
import java.time.Instant;

/** Time that runs faster, so that tests need not wait for regular work. */
final class FasterTime extends OtherTime {
  private final int times;
  private final Instant begin = time.now();
  private final long beginNanos = time.nanos();
  private final Duration waitMax;

  /** Time that runs this many times as fast. */
  static FasterTime by(int times) {
    return new FasterTime(times, Duration.ofDays(1));
  }

  /** Like {@link #by}, but waits at a gate that are longer than {@code waitMax} never time out. */
  static FasterTime patient(int times, Duration waitMax) {
    return new FasterTime(times, waitMax);
  }

  private FasterTime(int times, Duration waitMax) {
    super(Time.system());
    this.times = times;
    this.waitMax = waitMax;
  }

  @Override
  public Instant now() {
    return begin.plusNanos((time.nanos() - beginNanos) * times);
  }

  @Override
  public long nanos() {
    return time.nanos() * times;
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    time.sleep(duration.dividedBy(times));
  }

  @Override
  public Gate gate() {
    return new OtherGate(
        time.gate(),
        atMost -> atMost.compareTo(waitMax) > 0 ? Duration.ofDays(1) : atMost.dividedBy(times));
  }
}
