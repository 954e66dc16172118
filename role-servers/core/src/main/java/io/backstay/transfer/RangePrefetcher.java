package io.backstay.transfer;

import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Reads an image a few ranges ahead. Returns the ranges in address order, without gaps, up to the
 * end of the image. Memory: at most {@link #AHEAD} + 2 buffers of the pool.
 */
public final class RangePrefetcher implements AutoCloseable {
  /** Number of ranges that are read in parallel: enough to keep the disk busy. */
  public static final int AHEAD = 6;

  private final Env env;
  private final BufferPool pool;
  private final RangeSource source;
  private final ArrayBlockingQueue<FutureTask<Optional<ImageRange>>> slots =
      new ArrayBlockingQueue<>(AHEAD);
  private volatile boolean closed;
  private boolean ended;

  public RangePrefetcher(Env env, BufferPool pool, RangeSource source, long from) {
    this.env = env;
    this.pool = pool;
    this.source = source;
    env.startVirtualThread("prefetch", () -> readAhead(from));
  }

  /** Returns the next range, which the caller then owns. Empty after the last range. */
  public Optional<ImageRange> next() throws IOException, InterruptedException {
    if (ended) return Optional.empty();
    try {
      Optional<ImageRange> range = slots.take().get();
      ended = range.isEmpty();
      return range;
    } catch (ExecutionException e) {
      ended = true;
      if (e.getCause() instanceof IOException io) throw io;
      throw new IllegalStateException("reading an image: " + e.getCause(), e.getCause());
    }
  }

  private void readAhead(long from) {
    try {
      try {
        for (long at = from; at < source.sizeBytes() && !closed; ) at = step(at);
        put(finished(Optional::empty));
      } catch (IOException | RuntimeException | Error e) {
        // Catch bugs and out-of-memory errors too, because the thread waiting for the next range
        // must receive the error.
        put(failed(e));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Starts a read at {@code at}, or skips zero or unchanged data. Returns the next offset. */
  private long step(long at) throws IOException, InterruptedException {
    long changed = source.nextChangedOffset(at);
    if (changed > at) {
      put(finished(() -> Optional.of(new ImageRange.Unchanged(at, changed - at))));
      return changed;
    }
    long data = source.nextDataOffset(at);
    if (data > at) {
      put(finished(() -> Optional.of(new ImageRange.Zeroes(at, data - at))));
      return data;
    }
    BufferPool.Lease lease = pool.acquire();
    FutureTask<Optional<ImageRange>> slot =
        new FutureTask<>(() -> Optional.of(source.read(at, lease)));
    env.startVirtualThread("read", slot);
    put(slot);
    return at + Message.ImageChunk.RANGE_BYTES;
  }

  private static FutureTask<Optional<ImageRange>> finished(Callable<Optional<ImageRange>> answer) {
    FutureTask<Optional<ImageRange>> slot = new FutureTask<>(answer);
    slot.run();
    return slot;
  }

  private static FutureTask<Optional<ImageRange>> failed(Throwable reason) {
    return finished(() -> {
      if (reason instanceof Error error) throw error;
      throw (Exception) reason;
    });
  }

  private void put(FutureTask<Optional<ImageRange>> slot) throws InterruptedException {
    slots.put(slot);
    if (closed) drain();
  }

  @Override
  public void close() {
    closed = true;
    drain();
  }

  private void drain() {
    for (FutureTask<Optional<ImageRange>> slot; (slot = slots.poll()) != null; ) {
      try {
        if (slot.get().orElse(null) instanceof ImageRange.Chunk data) data.payload().close();
      } catch (ExecutionException e) {
        // The failed read has already released its buffer, and no thread waits for this range any
        // more.
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
