package io.backstay.fake;

import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.util.function.UnaryOperator;

/** A gate that waits for another time than its caller asks for. */
public record AdjustedTimeoutSignal(WakeSignal delegate, UnaryOperator<Duration> timeout)
    implements WakeSignal {
  @Override
  public void signal() {
    delegate.signal();
  }

  @Override
  public boolean await(Duration atMost) throws InterruptedException {
    return delegate.await(timeout.apply(atMost));
  }
}
