package io.backstay.fake;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.ChannelClosedException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * One direction of a connection: a bounded queue of encoded frames.
 *
 * <p>Both ends wait at their own gates and never at a lock. Otherwise, a simulated process that was
 * killed while it waited could block a live one in the lock's queue.
 */
final class MemoryPipe {
  /** A sender waits while more than this is in flight, except for the first frame. */
  static final int BUFFER_BYTES = 4 << 20;

  private record QueuedFrame(ByteBuffer bytes, long arrivesAtNanos) {}

  /** A wait without a time limit. */
  private static final Duration FOREVER = Duration.ofDays(36_500);

  private final Env env;

  /** The sender's gate. It opens when there is space again, or when the pipe is closed. */
  private final WakeSignal space;

  /** The receiver's gate. It opens when data arrives, or when the pipe is closed. */
  private final WakeSignal arrival;

  private final CloseableLock lock = new CloseableLock();
  private final Deque<QueuedFrame> parcels = new ArrayDeque<>();
  private long queuedBytes;
  private Optional<String> closed = Optional.empty();

  MemoryPipe(Env env) {
    this.env = env;
    this.space = env.newSignal();
    this.arrival = env.newSignal();
  }

  void send(ByteBuffer bytes, Duration delay) throws ChannelClosedException, InterruptedException {
    while (!offer(bytes, delay)) space.await(FOREVER);
    arrival.signal();
  }

  private boolean offer(ByteBuffer bytes, Duration delay) throws ChannelClosedException {
    try (var _ = lock.acquire()) {
      if (closed.isPresent()) throw new ChannelClosedException(closed.get());
      if (queuedBytes > 0 && queuedBytes + bytes.remaining() > BUFFER_BYTES) return false;
      queuedBytes += bytes.remaining();
      parcels.add(new QueuedFrame(bytes, env.nanoTime() + delay.toNanos()));
      return true;
    }
  }

  /**
   * Waits for the next bytes. Bytes that have arrived can still be read after the pipe was closed.
   */
  ByteBuffer receive() throws ChannelClosedException, InterruptedException {
    while (true) {
      Duration wait = FOREVER;
      try (var _ = lock.acquire()) {
        if (!parcels.isEmpty()) {
          long early = parcels.element().arrivesAtNanos() - env.nanoTime();
          if (early <= 0) return take();
          wait = Duration.ofNanos(early);
        } else if (closed.isPresent()) {
          throw new ChannelClosedException(closed.get());
        }
      }
      arrival.await(wait);
    }
  }

  /** The sender has closed the pipe. Earlier data still arrives. */
  void finish(String reason) {
    close(reason, Integer.MAX_VALUE);
  }

  /** The connection is broken. Only the first {@code keep} parcels in flight still arrive. */
  void cut(String reason, int keep) {
    close(reason, keep);
  }

  int framesInFlight() {
    try (var _ = lock.acquire()) {
      return parcels.size();
    }
  }

  private void close(String reason, int keep) {
    try (var _ = lock.acquire()) {
      if (closed.isEmpty()) closed = Optional.of(reason);
      while (parcels.size() > keep) queuedBytes -= parcels.removeLast().bytes().remaining();
    }
    space.signal();
    arrival.signal();
  }

  private ByteBuffer take() {
    ByteBuffer bytes = parcels.remove().bytes();
    queuedBytes -= bytes.remaining();
    space.signal();
    return bytes;
  }
}
