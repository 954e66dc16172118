package io.backstay.device;

import java.io.IOException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Platform threads that make blocking native calls on behalf of virtual threads. During a native
 * call, a virtual thread pins its carrier thread, and there are only as many carriers as cores: two
 * slow fsyncs would stop all virtual threads on a two-core host. The JDK compensates for direct IO
 * through a {@link java.nio.channels.FileChannel}, but not for page cache misses or for our native
 * calls. A caller that is already on a platform thread makes the call directly.
 *
 * <p>The thread switch costs about ten microseconds, much less than a flush. Interrupts do not
 * reach the calls: the caller waits for completion and keeps its interrupt status.
 */
final class NativeCallExecutor {
  /** Further calls wait for a free thread. Disks are fastest with many concurrent reads. */
  private static final int THREADS_MAX = 64;

  private static final int IDLE_SECONDS = 10;

  private static final ThreadPoolExecutor THREADS = threads();

  interface Call<T> {
    T run() throws IOException;
  }

  private NativeCallExecutor() {}

  static <T> T call(Call<T> call) throws IOException {
    if (!Thread.currentThread().isVirtual()) return call.run();
    FutureTask<T> task = new FutureTask<>(call::run);
    THREADS.execute(task);
    boolean interrupted = false;
    try {
      while (true) {
        try {
          return task.get();
        } catch (InterruptedException e) {
          interrupted = true;
        } catch (ExecutionException e) {
          throw rethrown(e.getCause());
        }
      }
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }

  private static IOException rethrown(Throwable cause) {
    return switch (cause) {
      case IOException e -> e;
      case RuntimeException e -> throw e;
      case Error e -> throw e;
      default -> throw new AssertionError("unexpected exception from a native call", cause);
    };
  }

  private static ThreadPoolExecutor threads() {
    ThreadPoolExecutor threads =
        new ThreadPoolExecutor(
            THREADS_MAX,
            THREADS_MAX,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().daemon().name("native-", 0).factory());
    threads.allowCoreThreadTimeOut(true);
    return threads;
  }
}
