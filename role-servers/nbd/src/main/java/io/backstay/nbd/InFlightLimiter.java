package io.backstay.nbd;

import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Counts the bytes of all incomplete or unanswered requests of a server. */
final class InFlightLimiter {
  private final long bytesMax;
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicReference<TransmissionHandler> overdrawn = new AtomicReference<>();
  private final ConcurrentLinkedQueue<Runnable> waiting = new ConcurrentLinkedQueue<>();

  InFlightLimiter(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  void add(long more) {
    bytes.addAndGet(more);
  }

  void subtract(long fewer) {
    long left = bytes.addAndGet(-fewer);
    if (left < bytesMax && left + fewer >= bytesMax) wakeAll();
  }

  boolean isFull() {
    return bytes.get() >= bytesMax;
  }

  /**
   * Whether a connection may receive the rest of a partly received write. One connection may always
   * do so, even at the limit; otherwise, many incomplete writes could deadlock.
   */
  boolean canFinishWrite(TransmissionHandler connection) {
    return !isFull() || overdrawn.get() == connection || overdrawn.compareAndSet(null, connection);
  }

  /** Called when the incomplete write is complete, or when its connection has ended. */
  void onWriteFinished(TransmissionHandler connection) {
    if (overdrawn.get() == connection && overdrawn.compareAndSet(connection, null)) wakeAll();
  }

  boolean hasWaiters() {
    return !waiting.isEmpty();
  }

  long bytes() {
    return bytes.get();
  }

  /** Runs the task when memory may be available, possibly immediately on this thread. */
  void whenNotFull(Runnable wake) {
    waiting.add(wake);
    if (!isFull()) wakeAll();
  }

  /** Like {@link #whenNotFull}, for a connection with an incomplete write. */
  void whenCanFinishWrite(Runnable wake) {
    waiting.add(wake);
    if (!isFull() || overdrawn.get() == null) wakeAll();
  }

  private void wakeAll() {
    for (Runnable wake = waiting.poll(); wake != null; wake = waiting.poll()) wake.run();
  }
}
