package io.backstay.platform;

import java.time.Duration;

/**
 * Lets a thread wait for an event, with a timeout: {@link #await} waits until another thread calls
 * {@link #signal()}. While no thread is waiting, repeated signals count as one.
 */
public interface WakeSignal {
  /** Lets one current or future {@link #await} return. */
  void signal();

  /** Waits at most this long for the signal, and resets it. Returns false on timeout. */
  boolean await(Duration timeout) throws InterruptedException;
}
