package io.backstay.bucket;

import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Up to four threads that repeat one step until it has nothing left to do or one of them fails.
 * They are platform threads, because compression and encryption would keep the few carriers of
 * virtual threads busy.
 */
public final class ParallelRunner {
  /** One unit of work. */
  public interface RepeatedStep {
    /** Returns false if there is nothing left to do. */
    boolean runNextIfAny(ParallelRunner parallelRunner)
        throws BackstayException, IOException, InterruptedException;
  }

  /** The work for one item of {@link #forEach}. */
  public interface ItemAction<T> {
    void run(T item) throws BackstayException, IOException, InterruptedException;
  }

  private final Env env;
  private final RepeatedStep step;
  private final List<Thread> threads = new CopyOnWriteArrayList<>();
  private final AtomicReference<Throwable> failure = new AtomicReference<>();

  private ParallelRunner(Env env, RepeatedStep step) {
    this.env = env;
    this.step = step;
  }

  /**
   * Starts with one thread, and returns when all have ended. Throws the first failure. A step asks
   * for more threads with {@link #addThread}.
   */
  static void run(Env env, RepeatedStep step)
      throws BackstayException, IOException, InterruptedException {
    ParallelRunner parallelRunner = new ParallelRunner(env, step);
    parallelRunner.addThread();
    parallelRunner.await();
  }

  /** Runs the action for all items, four at a time. */
  public static <T> void forEach(Env env, List<T> items, ItemAction<T> action)
      throws BackstayException, IOException, InterruptedException {
    if (items.isEmpty()) return;
    AtomicInteger next = new AtomicInteger();
    run(
        env,
        parallelRunner -> {
          int index = next.getAndIncrement();
          if (index >= items.size()) return false;
          if (index + 1 < items.size()) parallelRunner.addThread();
          action.run(items.get(index));
          return true;
        });
  }

  synchronized void addThread() {
    if (threads.size() < PieceBufferPool.CONCURRENCY)
      threads.add(env.startPlatformThread("bucket", this::repeat));
  }

  private void repeat() {
    try {
      for (boolean hasMore = true; hasMore && failure.get() == null; )
        hasMore = step.runNextIfAny(this);
    } catch (BackstayException | IOException | InterruptedException | RuntimeException | Error e) {
      failure.compareAndSet(null, e);
    }
  }

  private void await() throws BackstayException, IOException, InterruptedException {
    // Even after an interrupt, no thread may outlive the call: the caller closes what they read.
    for (int i = 0; i < threads.size(); ) {
      try {
        threads.get(i).join();
        i++;
      } catch (InterruptedException e) {
        failure.compareAndSet(null, e);
      }
    }
    switch (failure.get()) {
      case null -> {}
      case BackstayException e -> throw e;
      case IOException e -> throw e;
      case InterruptedException e -> throw e;
      case Error e -> throw e;
      case Throwable e -> throw (RuntimeException) e;
    }
  }
}
