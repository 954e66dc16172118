package io.backstay.platform;

import java.time.Duration;

/**
 * Lets a thread wait for an event, with a timeout: {@link #await} waits until another thread calls
 * {@link #signal()}. Opening an open gate has no effect.
 */
public interface WakeSignal {
  /** Lets one current or future {@link #await} return. */
  void signal();

  /** Waits at most this long for the gate to open, then closes it. Returns true if it opened. */
  boolean await(Duration timeout) throws InterruptedException;
}
