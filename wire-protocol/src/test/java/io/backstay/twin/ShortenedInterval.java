package io.backstay.twin;

import io.backstay.seam.Gate;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import java.time.Duration;

/** Runs the periodic tasks that have one given interval more often. Other waits are unchanged. */
public class ShortenedInterval extends OtherTime {
  private final Duration interval;
  private final Duration shortened;

  public ShortenedInterval(Duration interval, Duration shortened) {
    super(Time.system());
    this.interval = interval;
    this.shortened = shortened;
  }

  @Override
  public Gate gate() {
    Gate gate = time.gate();
    return new Gate() {
      @Override
      public void open() {
        gate.open();
      }

      @Override
      public boolean await(Duration atMost) throws InterruptedException {
        return gate.await(atMost.equals(interval) ? shortened : atMost);
      }
    };
  }
}
