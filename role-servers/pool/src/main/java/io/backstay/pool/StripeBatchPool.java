package io.backstay.pool;

import io.backstay.model.ErasureScheme;
import io.backstay.platform.ErasureCode;
import java.io.IOException;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;

/** The memory in which stripes are coded: at most {@link #BATCHES_MAX} times 1.5 MiB. */
final class StripeBatchPool {
  private static final int BATCHES_MAX = 8;
  private static final int UNITS_MAX = 96;

  private final ErasureScheme scheme;
  private final ErasureCode code;
  private final Semaphore free = new Semaphore(BATCHES_MAX);
  private final Deque<StripeBatch> idle = new ConcurrentLinkedDeque<>();

  StripeBatchPool(ErasureScheme scheme, ErasureCode code) {
    this.scheme = scheme;
    this.code = code;
  }

  /** A power of two, so that an aligned batch lies within one group of a {@link Shard}. */
  int slots() {
    return Integer.highestOneBit(UNITS_MAX / scheme.shardCount());
  }

  int stripeBytes() {
    return scheme.data() * StripeUnitBuffer.BYTES;
  }

  /** How many of the stripes from {@code from} to {@code to} fit into the next aligned batch. */
  int stripesInNextBatch(long from, long to) {
    return (int) Math.min(to - from, slots() - from % slots());
  }

  StripeBatch create(int slots) {
    return new StripeBatch(scheme, code, slots);
  }

  /** Work with a borrowed batch. It must not borrow another. */
  interface BatchAction<T> {
    T apply(StripeBatch batch) throws IOException;
  }

  /** Lends a batch whose slots begin at this stripe. Waits while all are in use. */
  <T> T withBatch(long stripe, BatchAction<T> action) throws IOException {
    free.acquireUninterruptibly();
    try {
      StripeBatch batch = Objects.requireNonNullElseGet(idle.poll(), () -> create(slots()));
      try {
        batch.begin(stripe);
        return action.apply(batch);
      } finally {
        idle.push(batch);
      }
    } finally {
      free.release();
    }
  }
}
