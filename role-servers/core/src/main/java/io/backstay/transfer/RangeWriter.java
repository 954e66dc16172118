package io.backstay.transfer;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.concurrent.locks.Condition;
import java.util.function.LongConsumer;

/**
 * Accepts ranges in address order, writes several in parallel, and makes them durable in order.
 *
 * <p>The durable part always begins at the first byte: a range counts as complete when it and all
 * ranges before it are written. A second thread regularly flushes the complete part and records the
 * position. Only then does it report the position. The sender may therefore discard everything
 * below a reported position.
 */
public final class RangeWriter {
  /** Number of ranges that are written in parallel. */
  private static final int IN_FLIGHT = 6;

  private final Env env;
  private final RangeSink sink;
  private final ServerConfig.TransferLimits limits;
  private final LongConsumer durableListener;
  private final WakeSignal flushNow;
  private final Thread flusher;

  private final CloseableLock lock = new CloseableLock();
  private final Condition changed = lock.newCondition();
  private final ArrayDeque<PendingWrite> inFlight = new ArrayDeque<>();
  private long accepted;
  private long completed;
  private long durable;
  private boolean finishing;
  private Optional<Exception> failure = Optional.empty();

  private static final class PendingWrite {
    private final long end;
    private boolean written;
    private boolean finished;

    private PendingWrite(long end) {
      this.end = end;
    }
  }

  /**
   * @param from offset of the first range; everything below it is already durable
   * @param durableListener called on the flushing thread with each new durable position
   */
  public RangeWriter(
      Env env,
      RangeSink sink,
      ServerConfig.TransferLimits limits,
      long from,
      LongConsumer durableListener) {
    this.env = env;
    this.sink = sink;
    this.limits = limits;
    this.durableListener = durableListener;
    this.accepted = from;
    this.completed = from;
    this.durable = from;
    this.flushNow = env.newSignal();
    this.flusher = env.startVirtualThread("flush", this::flushUntilFinished);
  }

  /** The offset at which the next range must start. */
  public long position() {
    try (var _ = lock.acquire()) {
      return accepted;
    }
  }

  /**
   * Takes ownership of the range and writes it in the background. Waits while too many ranges are
   * being written.
   *
   * @throws IOException if this or an earlier range could not be written or flushed
   */
  public void accept(ImageRange range) throws IOException, InterruptedException {
    switch (range) {
      case ImageRange.Zeroes zeroes -> {
        PendingWrite pendingWrite = reserveSlot(zeroes);
        write(pendingWrite, () -> sink.zero(zeroes.offset(), zeroes.lengthBytes()));
      }
      case ImageRange.Unchanged unchanged -> {
        PendingWrite pendingWrite = reserveSlot(unchanged);
        write(pendingWrite, () -> sink.keepUnchanged(unchanged.offset(), unchanged.lengthBytes()));
      }
      case ImageRange.Chunk data -> {
        try {
          PendingWrite pendingWrite = reserveSlot(data);
          env.startVirtualThread("write", () -> write(pendingWrite, data));
        } catch (IOException | InterruptedException | RuntimeException e) {
          data.payload().close();
          throw e;
        }
      }
    }
  }

  private PendingWrite reserveSlot(ImageRange range) throws IOException, InterruptedException {
    try (var _ = lock.acquire()) {
      if (range.offset() != accepted) {
        throw new IOException(
            "got a range at %d, expected one at %d".formatted(range.offset(), accepted));
      }
      while (inFlight.size() >= IN_FLIGHT && failure.isEmpty()) changed.await();
      throwFailure();
      PendingWrite pendingWrite = new PendingWrite(range.end());
      inFlight.add(pendingWrite);
      accepted = range.end();
      return pendingWrite;
    }
  }

  private interface WriteAction {
    void run() throws IOException;
  }

  /**
   * Releases the memory before reporting the range as written, so that all buffers have been
   * returned when the writer is closed.
   */
  private void write(PendingWrite pendingWrite, ImageRange.Chunk data) {
    write(
        pendingWrite,
        () -> {
          try (Payload payload = data.payload()) {
            sink.write(data.chunk(), payload.checksums(), payload.bytes());
          }
        });
  }

  private void write(PendingWrite pendingWrite, WriteAction writing) {
    try {
      writing.run();
      completeSlot(pendingWrite, Optional.empty());
    } catch (IOException | RuntimeException e) {
      completeSlot(pendingWrite, Optional.of(e));
    } catch (Error e) { // out of memory, for example: the waiting thread must get the error
      completeSlot(pendingWrite, Optional.of(new IllegalStateException("cannot write a range", e)));
      throw e;
    }
  }

  private void completeSlot(PendingWrite pendingWrite, Optional<Exception> failed) {
    boolean enough;
    try (var _ = lock.acquire()) {
      pendingWrite.finished = true;
      pendingWrite.written = failed.isEmpty();
      failure = failure.or(() -> failed);
      while (!inFlight.isEmpty() && inFlight.peek().written) completed = inFlight.poll().end;
      enough = completed - durable >= limits.durableEveryBytes();
      changed.signalAll();
    }
    if (enough) flushNow.signal();
  }

  /**
   * Waits until all accepted ranges are written and durable.
   *
   * @throws IOException if a range could not be written or flushed
   */
  public void finish() throws IOException, InterruptedException {
    close();
    try (var _ = lock.acquire()) {
      throwFailure();
    }
  }

  /**
   * Waits for the running writes and makes the complete ranges durable, so that they need not be
   * sent again after a lost connection.
   */
  public void close() throws InterruptedException {
    try (var _ = lock.acquire()) {
      while (inFlight.stream().anyMatch(pendingWrite -> !pendingWrite.finished)) changed.await();
      finishing = true;
    }
    flushNow.signal();
    flusher.join();
  }

  /**
   * A failed flush is never retried: the retry would succeed even though data was lost. Data that
   * was not yet durable is sent again.
   */
  private void flushUntilFinished() {
    try {
      for (boolean last = false; !last; ) {
        flushNow.await(Duration.ofMillis(limits.durableEveryMillis()));
        long upTo;
        try (var _ = lock.acquire()) {
          last = finishing;
          upTo = completed;
        }
        if (upTo > durable && !flush(upTo)) return;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns false if the flush failed. */
  private boolean flush(long upTo) {
    try {
      sink.makeDurable(upTo);
      try (var _ = lock.acquire()) {
        durable = upTo;
      }
      durableListener.accept(upTo);
      return true;
    } catch (IOException | RuntimeException e) {
      try (var _ = lock.acquire()) {
        failure = failure.or(() -> Optional.of(e));
        changed.signalAll();
        return false;
      }
    }
  }

  private void throwFailure() throws IOException {
    Exception e = failure.orElse(null);
    if (e instanceof UncheckedIOException unchecked) throw unchecked.getCause();
    if (e instanceof IOException io) throw io;
    if (e != null) throw new IllegalStateException("writing an image", e);
  }
}
