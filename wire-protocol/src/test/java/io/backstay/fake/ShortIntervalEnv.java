package io.backstay.fake;

import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import java.time.Duration;

/** Runs the periodic tasks that have one given interval more often. Other waits are unchanged. */
public class ShortIntervalEnv extends ForwardingEnv {
  private final Duration interval;
  private final Duration shortened;

  public ShortIntervalEnv(Duration interval, Duration shortened) {
    super(Env.system());
    this.interval = interval;
    this.shortened = shortened;
  }

  @Override
  public WakeSignal newSignal() {
    WakeSignal signal = delegate.newSignal();
    return new WakeSignal() {
      @Override
      public void signal() {
        signal.signal();
      }

      @Override
      public boolean await(Duration atMost) throws InterruptedException {
        return signal.await(atMost.equals(interval) ? shortened : atMost);
      }
    };
  }
}
