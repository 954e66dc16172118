package io.backstay.twin;

import io.backstay.seam.Gate;
import java.time.Duration;
import java.util.function.UnaryOperator;

/** A gate that waits for another time than its caller asks for. */
public record OtherGate(Gate gate, UnaryOperator<Duration> timeout) implements Gate {
  @Override
  public void open() {
    gate.open();
  }

  @Override
  public boolean await(Duration atMost) throws InterruptedException {
    return gate.await(timeout.apply(atMost));
  }
}
