package io.backstay.storage.log;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The thread that writes durable log to the data device, in log order, so that the newest write
 * wins where writes overlap. A discard is written as zeroes.
 */
final class LogApplier implements Runnable {
  private static final Duration IDLE_WAIT = Duration.ofSeconds(10);

  /**
   * How long to collect durable entries before applying them, if no thread is waiting for them.
   * Without this delay, a single client that flushes after every write would wake this thread each
   * time and keep more CPUs busy.
   */
  private static final Duration BATCH_DELAY = Duration.ofMillis(2);

  /** Maximum number of entries applied before their memory is freed. */
  private static final int ENTRIES_MAX = 64;

  private static final long BYTES_MAX = 1 << 20;

  private final LogTail tail;
  private final BlockDevice data;
  private final ReentrantLock applyLock;

  /**
   * @param applyLock while a reader holds this lock, the data device does not change
   */
  LogApplier(LogTail tail, BlockDevice data, ReentrantLock applyLock) {
    this.tail = tail;
    this.data = data;
    this.applyLock = applyLock;
  }

  @Override
  public void run() {
    WakeSignal work = tail.signals().apply();
    try {
      while (!tail.isStoppedAndApplied()) {
        if (!applyBatch() && work.await(IDLE_WAIT) && !tail.needsApply()) work.await(BATCH_DELAY);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      // No data is lost: unapplied entries are still in the tail.
      tail.fail(e);
    }
  }

  /** Returns false if there is nothing to apply. */
  private boolean applyBatch() throws IOException {
    applyLock.lock();
    try {
      List<TailEntry> next = tail.nextToApply(ENTRIES_MAX, BYTES_MAX);
      if (next.isEmpty()) return false;
      for (TailEntry entry : next) apply(tail.memory(), data, entry);
      if (tail.position().needsCheckpoint()) beginWriting(next);
      tail.markApplied(next);
      return true;
    } finally {
      applyLock.unlock();
    }
  }

  /**
   * Starts writeback early when clients write faster than the data device, so that the tail's
   * limited space throttles the clients evenly. Otherwise, clients would fill the log during a
   * checkpoint, stall until the checkpoint finishes, and leave the same backlog for the next
   * checkpoint.
   */
  private void beginWriting(List<TailEntry> entries) throws IOException {
    for (TailEntry entry : entries) {
      if (entry.kind() == TailEntry.Kind.WRITE)
        data.startWriteback(entry.offset(), entry.lengthBytes());
    }
  }

  static void apply(TailMemory memory, BlockDevice data, TailEntry entry) throws IOException {
    switch (entry.kind()) {
      case WRITE -> write(memory, data, entry);
      case DISCARD -> data.zero(entry.offset(), entry.lengthBytes());
      case PADDING -> {}
    }
  }

  private static void write(TailMemory memory, BlockDevice data, TailEntry entry)
      throws IOException {
    try {
      memory.forEachSlice(
          entry.lsid(),
          0,
          (int) entry.lengthBytes(),
          (from, part) -> write(data, entry.offset() + from, part));
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private static void write(BlockDevice data, long offset, ByteBuffer bytes) {
    try {
      data.write(offset, bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
