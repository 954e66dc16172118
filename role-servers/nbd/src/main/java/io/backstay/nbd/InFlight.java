package io.backstay.nbd;

import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Counts the bytes of all incomplete or unanswered requests of a server. */
final class InFlight {
  private final long bytesMax;
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicReference<Transmission> overdrawn = new AtomicReference<>();
  private final ConcurrentLinkedQueue<Runnable> waiting = new ConcurrentLinkedQueue<>();

  InFlight(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  void add(long more) {
    bytes.addAndGet(more);
  }

  void subtract(long fewer) {
    long left = bytes.addAndGet(-fewer);
    if (left < bytesMax && left + fewer >= bytesMax) wakeAll();
  }

  boolean full() {
    return bytes.get() >= bytesMax;
  }

  /**
   * Whether a connection may receive the rest of a partly received write. One connection may always
   * do so, even at the limit; otherwise, many incomplete writes could deadlock.
   */
  boolean mayFinish(Transmission connection) {
    return !full() || overdrawn.get() == connection || overdrawn.compareAndSet(null, connection);
  }

  /** Called when the incomplete write is complete, or when its connection has ended. */
  void finished(Transmission connection) {
    if (overdrawn.get() == connection && overdrawn.compareAndSet(connection, null)) wakeAll();
  }

  boolean waitedFor() {
    return !waiting.isEmpty();
  }

  long bytes() {
    return bytes.get();
  }

  /** Runs the task when memory may be available, possibly immediately on this thread. */
  void whenNotFull(Runnable wake) {
    waiting.add(wake);
    if (!full()) wakeAll();
  }

  /** Like {@link #whenNotFull}, for a connection with an incomplete write. */
  void whenMayFinish(Runnable wake) {
    waiting.add(wake);
    if (!full() || overdrawn.get() == null) wakeAll();
  }

  private void wakeAll() {
    for (Runnable wake = waiting.poll(); wake != null; wake = waiting.poll()) wake.run();
  }
}
