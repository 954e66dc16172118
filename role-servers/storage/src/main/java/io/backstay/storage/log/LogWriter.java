package io.backstay.storage.log;

import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The thread that makes the log durable. One write and one flush serve all requests that are
 * waiting at that moment. Requests that arrive later are served by the next flush.
 *
 * <pre>
 *   take the complete packs, and close the open one
 *   put their headers before their data, in the tail
 *   write them to the ring, directly from the tail
 *   flush
 *   report to the tail: waiting requests are answered, the applier may continue
 * </pre>
 *
 * <p>If a client flushes after each write, the first three steps are done before its flush arrives.
 */
final class LogWriter implements Runnable {
  /** How long writes are batched if no client is waiting for a flush. This adds no latency. */
  private static final Duration BATCH_DELAY = Duration.ofMillis(20);

  private static final Duration IDLE_WAIT = Duration.ofSeconds(10);
  private static final int WRITE_BLOCKS_MAX = 2 * LogRingAllocator.PACK_BLOCKS_MAX;

  private final LogTail tail;
  private final LogDevice log;
  private final CutScheduler cutScheduler;
  private final PackHeaderWriter headers;
  private final WakeSignal work;

  /** Written to the device, but not flushed. */
  private final List<PackQueue.Batch> written = new ArrayList<>();

  /**
   * Whether the last client request was a flush. If so, the next write will probably be flushed
   * too, so it is written to the log immediately.
   */
  private boolean ahead;

  /**
   * @param cutScheduler receives all durable packs
   */
  LogWriter(LogTail tail, LogDevice log, CutScheduler cutScheduler) {
    this.tail = tail;
    this.log = log;
    this.cutScheduler = cutScheduler;
    this.headers = new PackHeaderWriter(tail.memory(), () -> log.superSector().salt());
    this.work = tail.signals().log();
  }

  @Override
  public void run() {
    try {
      while (!tail.isStoppedAndWritten()) {
        LogFlushUrgency urgency = tail.writeUrgency();
        switch (urgency) {
          case NONE -> work.await(IDLE_WAIT);
          case SOON -> {
            if (ahead) writeNext();
            else if (!work.await(BATCH_DELAY)) commit();
          }
          case FLUSH, NOW -> commit();
        }
        if (urgency != LogFlushUrgency.NONE) ahead = urgency == LogFlushUrgency.FLUSH;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      // A failed flush is never retried: the retry would succeed even though data was lost. After a
      // restart, the log is rewritten and verified.
      tail.fail(e);
    }
  }

  private void commit() throws IOException {
    writeNext();
    if (written.isEmpty()) return;
    log.flush();
    for (PackQueue.Batch batch : written) {
      tail.markDurable(batch);
      cutScheduler.onDurable(batch.packs());
    }
    written.clear();
  }

  private void writeNext() throws IOException {
    Optional<PackQueue.Batch> next = tail.takeBatch();
    if (next.isEmpty()) return;
    PackQueue.Batch batch = next.get();
    for (PackQueue.Pack pack : batch.packs()) headers.write(pack.lsid(), pack.entries());
    write(tail.memory(), log, batch.lsid(), batch.endLsid());
    written.add(batch);
  }

  /** The data is not durable until it is flushed. */
  static void write(TailMemory memory, LogDevice log, long from, long to) throws IOException {
    for (long lsid = from; lsid < to; ) {
      int contiguous = Math.min(memory.contiguousBlocks(lsid), WRITE_BLOCKS_MAX);
      int count = (int) Math.min(to - lsid, contiguous);
      log.write(lsid, memory.blocks(lsid, count));
      lsid += count;
    }
  }
}
