package io.backstay.sim;

import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.lang.ref.PhantomReference;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.util.concurrent.locks.LockSupport;

/**
 * Collects the buffers of dead processes before the JDK runs out of memory for new ones. At that
 * limit, a simulated thread would wait inside the JDK for threads that do not belong to the
 * simulation, while holding its monitors.
 */
public final class DirectMemoryReclaimer {
  private static final long GROWTH_MAX = 384L << 20;

  /** The JDK's limit for direct memory. */
  private static final long LIMIT = Runtime.getRuntime().maxMemory();

  private static final long STILL_NANOS = 5_000_000;
  private static final long BUSY_HOST_MILLIS = 20_000;

  private static final BufferPoolMXBean DIRECT =
      ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
          .filter(pool -> pool.getName().equals("direct"))
          .findFirst()
          .orElseThrow();

  /** The memory still in use after the last collection. */
  private static long lasting;

  private DirectMemoryReclaimer() {}

  /** To be called between two steps, by the thread that runs the simulation. */
  public static void reclaimIfNeeded() {
    // Half of the remaining memory always stays free for the next step.
    long growthMax = Math.min(GROWTH_MAX, (LIMIT - lasting) / 2);
    if (DIRECT.getMemoryUsed() - lasting < growthMax) return;
    collect();
    // The JDK's own thread frees the memory some time after the collection.
    long used = Long.MAX_VALUE;
    while (DIRECT.getMemoryUsed() < used) {
      used = DIRECT.getMemoryUsed();
      LockSupport.parkNanos(STILL_NANOS);
    }
    lasting = used;
  }

  /** Returns when the JDK's thread has started to free the collected buffers. */
  private static void collect() {
    ReferenceQueue<Object> found = new ReferenceQueue<>();
    Reference<Object> one = new PhantomReference<>(new Object(), found);
    System.gc();
    try {
      found.remove(BUSY_HOST_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    Reference.reachabilityFence(one);
  }
}
