package io.backstay.twin;

import io.backstay.seam.WakeSignal;
import java.time.Duration;
import java.util.function.UnaryOperator;

/** A gate that waits for another time than its caller asks for. */
public record OtherGate(WakeSignal gate, UnaryOperator<Duration> timeout) implements WakeSignal {
  @Override
  public void signal() {
    gate.signal();
  }

  @Override
  public boolean await(Duration atMost) throws InterruptedException {
    return gate.await(timeout.apply(atMost));
  }
}
