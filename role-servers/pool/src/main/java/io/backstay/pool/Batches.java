package io.backstay.pool;

import io.backstay.model.PoolScheme;
import io.backstay.seam.ErasureCode;
import java.io.IOException;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;

/** The memory in which stripes are coded: at most {@link #BATCHES_MAX} times 1.5 MiB. */
final class Batches {
  private static final int BATCHES_MAX = 8;
  private static final int UNITS_MAX = 96;

  private final PoolScheme scheme;
  private final ErasureCode code;
  private final Semaphore free = new Semaphore(BATCHES_MAX);
  private final Deque<Batch> idle = new ConcurrentLinkedDeque<>();

  Batches(PoolScheme scheme, ErasureCode code) {
    this.scheme = scheme;
    this.code = code;
  }

  /** A power of two, so that an aligned batch lies within one group of a {@link Shard}. */
  int slots() {
    return Integer.highestOneBit(UNITS_MAX / scheme.shards());
  }

  int stripeBytes() {
    return scheme.data() * Units.BYTES;
  }

  /** How many of the stripes from {@code from} to {@code to} fit into the next aligned batch. */
  int count(long from, long to) {
    return (int) Math.min(to - from, slots() - from % slots());
  }

  Batch create(int slots) {
    return new Batch(scheme, code, slots);
  }

  /** Work with a borrowed batch. It must not borrow another. */
  interface Use<T> {
    T with(Batch batch) throws IOException;
  }

  /** Lends a batch whose slots begin at this stripe. Waits while all are in use. */
  <T> T lend(long stripe, Use<T> use) throws IOException {
    free.acquireUninterruptibly();
    try {
      Batch batch = Objects.requireNonNullElseGet(idle.poll(), () -> create(slots()));
      try {
        batch.begin(stripe);
        return use.with(batch);
      } finally {
        idle.push(batch);
      }
    } finally {
      free.release();
    }
  }
}
