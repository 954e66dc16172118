package io.backstay.pool;

import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The threads that do the I/O of one mount point. A system call on a dying disk may never return,
 * so no other thread touches a disk; see {@link DiskFanOut}.
 */
final class DiskExecutor {
  /** Size of each thread's buffer: enough for the largest page of a {@link SortedTable}. */
  static final int SCRATCH_BYTES = 96 << 10;

  private static final int THREADS_MAX = 4;

  private final String path;
  private final Env env;
  private final BlockingQueue<Optional<Consumer<ByteBuffer>>> queue = new LinkedBlockingQueue<>();
  private final AtomicInteger threads = new AtomicInteger();
  private final AtomicInteger unfinished = new AtomicInteger();
  private final AtomicInteger hanging = new AtomicInteger();
  private final AtomicLong completedCount = new AtomicLong();

  DiskExecutor(String path, Env env) {
    this.path = path;
    this.env = env;
  }

  String path() {
    return path;
  }

  /** Queues a task. It receives an aligned buffer that it may use until it returns. */
  void submit(Consumer<ByteBuffer> task) {
    int wanted = Math.min(THREADS_MAX, unfinished.incrementAndGet());
    queue.add(Optional.of(task));
    if (threads.getAndUpdate(now -> now < wanted ? now + 1 : now) < wanted)
      env.startPlatformThread("disk " + path, this::runWorker);
  }

  private void runWorker() {
    ByteBuffer scratch = BufferPool.allocateAligned(SCRATCH_BYTES);
    try {
      for (Optional<Consumer<ByteBuffer>> task; (task = queue.take()).isPresent(); ) {
        task.get().accept(scratch.clear());
        completedCount.incrementAndGet();
        unfinished.decrementAndGet();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    threads.decrementAndGet();
  }

  /** The number of tasks that have ended so far. */
  long completedCount() {
    return completedCount.get();
  }

  /** Counts the tasks that were abandoned (+1) and have not ended since (-1). */
  void addHungTasks(int change) {
    hanging.addAndGet(change);
  }

  boolean isHung() {
    return hanging.get() > 0;
  }

  /** Ends the threads after the tasks that are queued. */
  void close() {
    for (int i = threads.get(); i > 0; i--) queue.add(Optional.empty());
  }
}
