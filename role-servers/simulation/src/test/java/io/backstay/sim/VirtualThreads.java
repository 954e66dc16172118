package io.backstay.sim;

import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.concurrent.Executor;

/**
 * Virtual threads with our own scheduler, which the JDK supports internally. The names are those of
 * JDK 25. This needs {@code --add-opens java.base/java.lang=ALL-UNNAMED}.
 */
final class VirtualThreads {
  private static final Constructor<?> BUILDER;
  private static final Field CONTINUATION;
  private static final Method AFTER_DONE;
  private static final Field STATE;

  /** The thread had to wait for a monitor and has acquired it, but is not running yet. */
  private static final int UNBLOCKED = 14;

  /** The thread waits in {@code Object.wait}. */
  private static final int WAIT = 16;

  static {
    try {
      BUILDER =
          Class.forName("java.lang.ThreadBuilders$VirtualThreadBuilder")
              .getDeclaredConstructor(Executor.class);
      BUILDER.setAccessible(true);
      Class<?> type = Class.forName("java.lang.VirtualThread");
      CONTINUATION = type.getDeclaredField("runContinuation");
      CONTINUATION.setAccessible(true);
      STATE = type.getDeclaredField("state");
      STATE.setAccessible(true);
      AFTER_DONE = type.getDeclaredMethod("afterDone", boolean.class);
      AFTER_DONE.setAccessible(true);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this JDK's virtual threads are not those of JDK 25", e);
    }
  }

  private VirtualThreads() {}

  /**
   * A thread that has not started yet. Each time it can run, its continuation is given to the
   * executor.
   */
  static Thread unstarted(Executor scheduler, String name, Runnable body) {
    try {
      Thread.Builder.OfVirtual builder = (Thread.Builder.OfVirtual) BUILDER.newInstance(scheduler);
      return builder.name(name).unstarted(body);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("no virtual thread with a scheduler of its own", e);
    }
  }

  /** The thread's task for its scheduler, which is always the same object. */
  static Runnable continuation(Thread thread) {
    try {
      return (Runnable) CONTINUATION.get(thread);
    } catch (IllegalAccessException e) {
      throw new LinkageError("no continuation", e);
    }
  }

  /**
   * Whether the thread has just blocked on something that simulated code never waits for: a held
   * monitor or a real-time timeout.
   */
  static boolean waitsForTheJdk(Thread thread) {
    try {
      return switch (thread.getState()) {
        case BLOCKED, TIMED_WAITING -> true;
        case RUNNABLE -> STATE.getInt(thread) == UNBLOCKED;
        case NEW, WAITING, TERMINATED -> false;
      };
    } catch (IllegalAccessException e) {
      throw new LinkageError("no state", e);
    }
  }

  /** Whether the thread has just stopped in {@code Object.wait}. */
  static boolean waitsToBeNotified(Thread thread) {
    try {
      return STATE.getInt(thread) == WAIT;
    } catch (IllegalAccessException e) {
      throw new LinkageError("no state", e);
    }
  }

  /**
   * Makes the JDK forget an unmounted thread. None of its code runs again, not even finally or
   * catch.
   */
  static void abandon(Thread thread) {
    try {
      AFTER_DONE.invoke(thread, true);
    } catch (IllegalAccessException | InvocationTargetException e) {
      throw new LinkageError("no end for " + thread, e);
    }
  }
}
