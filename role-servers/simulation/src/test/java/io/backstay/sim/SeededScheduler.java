package io.backstay.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * Runs virtual threads one at a time, on the thread that calls {@link #step}. Each time one of them
 * waits, the seed chooses the next one.
 *
 * <p><b>Time.</b> Time stands still while any thread can run, and otherwise jumps to the next
 * event. So a simulated day takes only as long as its events, and no wait is ever too short.
 *
 * <p><b>Death.</b> {@link #kill} removes all threads of a process at once: none of them ever runs
 * again, not even its finally blocks, as with SIGKILL.
 *
 * <p><b>External events.</b> The JDK wakes threads that were notified ({@code Object.notify}) from
 * its own thread, at any time. {@link #settle} waits for this and runs these threads first, so that
 * the result does not depend on that timing. A thread must not hold a monitor while it waits for
 * anything else.
 */
public final class SeededScheduler {
  /**
   * Real time after which a step counts as hung, because it waits for something outside of the
   * simulation.
   */
  private static final long HUNG_NANOS = 60_000_000_000L;

  /** An action scheduled for a given time, unless it is cancelled first. */
  static final class Event implements Comparable<Event> {
    private final long atNanos;
    private final long number;
    private final Optional<SimulatedProcess> process;

    /**
     * Empty after a cancellation: the event stays in the queue, but does not keep dead objects in
     * memory.
     */
    private Optional<Runnable> action;

    private Event(long atNanos, long number, Optional<SimulatedProcess> process, Runnable action) {
      this.atNanos = atNanos;
      this.number = number;
      this.process = process;
      this.action = Optional.of(action);
    }

    /** The event stays in the queue until its time, but does nothing then. */
    void cancel() {
      action = Optional.empty();
    }

    @Override
    public int compareTo(Event other) {
      int byTime = Long.compare(atNanos, other.atNanos);
      return byTime != 0 ? byTime : Long.compare(number, other.number);
    }
  }

  private final RandomGenerator random;
  private final Trace trace;
  private final Thread carrier = Thread.currentThread();
  private final Map<Runnable, SimulatedThread> threads = new IdentityHashMap<>();
  private final List<SimulatedThread> runnable = new ArrayList<>();

  /** Threads that wait in {@code Object.wait}. Only these are woken from outside. */
  private final Set<SimulatedThread> waiting = new HashSet<>();

  private final ArrayDeque<Runnable> fromOutside = new ArrayDeque<>();
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private final List<Throwable> uncaughtErrors = new ArrayList<>();
  private SimulatedThread current;
  private long nanos;
  private long forked;
  private long scheduled;
  private long steps;

  /** Only the thread that calls this may run the simulation. */
  public SeededScheduler(long seed, Trace trace) {
    this.random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
    this.trace = trace;
  }

  /** A random source that depends on the seed and on all events so far. */
  public RandomGenerator splitRandom() {
    return RandomGeneratorFactory.of("L64X128MixRandom").create(random.nextLong());
  }

  public Trace trace() {
    return trace;
  }

  public long nanos() {
    return nanos;
  }

  public long steps() {
    return steps;
  }

  /** The running thread. */
  public SimulatedThread current() {
    if (current == null) throw new IllegalStateException("no simulated thread runs");
    return current;
  }

  public boolean isRunning() {
    return current != null;
  }

  /** Exceptions that terminated threads. */
  public List<Throwable> uncaughtErrors() {
    return List.copyOf(uncaughtErrors);
  }

  public Thread fork(SimulatedProcess process, String name, Runnable body) {
    long number = ++forked;
    Thread thread =
        VirtualThreads.unstarted(
            this::submitted, process + "/" + name + "#" + number, () -> runGuarded(body));
    SimulatedThread known = new SimulatedThread(number, process, thread);
    if (process.isDead()) return thread;
    threads.put(known.continuation(), known);
    thread.start();
    return thread;
  }

  private void runGuarded(Runnable body) {
    try {
      body.run();
    } catch (Throwable e) {
      // All exceptions are recorded. Even an Error terminates only its own thread, and may be the
      // bug that the simulation is looking for.
      uncaughtErrors.add(e);
      trace.addLine(nanos, current.toString(), "escaped: " + e);
    }
  }

  /** Runs the action at this moment, or as soon as possible after it. */
  public void scheduleAt(long atNanos, Runnable action) {
    event(atNanos, Optional.empty(), action);
  }

  /**
   * Like {@link #scheduleAt}, for a thread that may cancel it. It does not run if the thread's
   * process is dead.
   */
  Event event(long atNanos, SimulatedThread thread, Runnable action) {
    return event(atNanos, Optional.of(thread.process()), action);
  }

  private Event event(long atNanos, Optional<SimulatedProcess> process, Runnable action) {
    Event event = new Event(Math.max(atNanos, nanos), ++scheduled, process, action);
    events.add(event);
    return event;
  }

  /** Puts the running thread to sleep. */
  public void sleep(long sleepNanos) throws InterruptedException {
    new SimulatedWakeSignal(this).await(java.time.Duration.ofNanos(sleepNanos));
  }

  /** Never returns. For a thread whose process is dead. */
  public static void parkForever() {
    while (true) LockSupport.park();
  }

  /**
   * Kills the process: none of its threads ever runs again. If the running thread is one of them,
   * it must end in {@link #parkForever}.
   */
  public void kill(SimulatedProcess process) {
    process.markDead();
    trace.addLine(nanos, process.name(), "killed");
    runnable.removeIf(thread -> thread.process() == process);
    List<SimulatedThread> theirs =
        threads.values().stream()
            .filter(thread -> thread.process() == process && !thread.equals(current))
            .sorted(Comparator.comparingLong(SimulatedThread::number))
            .toList();
    for (SimulatedThread thread : theirs) forget(thread);
    for (Event event : events)
      if (event.process.filter(process::equals).isPresent()) event.cancel();
  }

  private void forget(SimulatedThread thread) {
    threads.remove(thread.continuation());
    waiting.remove(thread);
    VirtualThreads.abandon(thread.thread());
  }

  /** Ends the simulation and frees the objects of its threads. */
  public void abandonAll() {
    for (SimulatedThread thread : List.copyOf(threads.values())) forget(thread);
    runnable.clear();
    events.clear();
  }

  /** Suspends all threads of the process for this long. */
  public void pause(SimulatedProcess process, long pauseNanos) {
    process.pauseUntil(nanos + pauseNanos);
    scheduleAt(nanos + pauseNanos, () -> {});
  }

  /** Ends the pause of the process, if it is paused. */
  public void resume(SimulatedProcess process) {
    process.pauseUntil(Math.min(nanos, process.pausedUntilNanos()));
  }

  /**
   * Lets one thread run until it waits, or moves the time forward. Returns false if there are no
   * more events.
   */
  public boolean step() {
    if (!Thread.currentThread().equals(carrier))
      throw new IllegalStateException("driven by another thread");
    List<SimulatedThread> ready = ready();
    if (ready.isEmpty()) return advance();
    int index = random.nextInt(ready.size());
    SimulatedThread next = ready.get(index);
    if (ready.size() == runnable.size()) runnable.remove(index);
    else runnable.remove(next);
    run(next);
    settle();
    return true;
  }

  private List<SimulatedThread> ready() {
    boolean paused = false;
    for (SimulatedThread thread : runnable) paused |= thread.process().pausedUntilNanos() > nanos;
    if (!paused) return runnable;
    return runnable.stream().filter(t -> t.process().pausedUntilNanos() <= nanos).toList();
  }

  private boolean advance() {
    Event next = events.poll();
    while (next != null && next.action.isEmpty()) next = events.poll();
    if (next == null) return false;
    nanos = next.atNanos;
    next.action.get().run();
    return true;
  }

  private void run(SimulatedThread thread) {
    steps++;
    trace.addNumber(nanos ^ thread.number() << 44);
    current = thread;
    Runnable continuation = thread.continuation();
    waiting.remove(thread);
    continuation.run();
    // The thread waits for a monitor of the JDK, or for its allocator. This is not a scheduling
    // point.
    while (VirtualThreads.waitsForTheJdk(thread.thread())) {
      if (!runnable.remove(thread)) awaitFromOutside(continuation);
      continuation.run();
    }
    current = null;
    if (thread.process().isDead() && thread.thread().isAlive()) forget(thread);
    if (!thread.thread().isAlive()) threads.remove(continuation);
    else if (!thread.process().isDead() && VirtualThreads.waitsToBeNotified(thread.thread()))
      waiting.add(thread);
  }

  /**
   * Waits until the JDK has given the monitor to all notified threads, one after the other, and
   * runs each of them first.
   */
  private void settle() {
    long deadline = 0;
    while (hasPendingWakeups()) {
      List<SimulatedThread> woken = fromOutside();
      woken.forEach(this::run);
      deadline =
          woken.isEmpty()
              ? untilHung(deadline, "a thread that was notified still waits for its monitor")
              : 0;
    }
  }

  /** Whether there are notified threads that are not in our list yet. */
  private boolean hasPendingWakeups() {
    for (SimulatedThread thread : waiting) {
      Thread.State state = thread.thread().getState();
      if (state == Thread.State.BLOCKED || state == Thread.State.RUNNABLE) return true;
    }
    return false;
  }

  private void awaitFromOutside(Runnable continuation) {
    long deadline = 0;
    while (true) {
      synchronized (fromOutside) {
        if (fromOutside.remove(continuation)) return;
      }
      deadline = untilHung(deadline, "it waits for a monitor, whose owner waits, too");
    }
  }

  private long untilHung(long deadline, String what) {
    LockSupport.parkNanos(20_000);
    long now = System.nanoTime();
    if (deadline == 0) return now + HUNG_NANOS;
    if (now > deadline)
      throw new IllegalStateException("hung: " + what + ": " + lost() + "\n" + stacks());
    return deadline;
  }

  private List<String> lost() {
    return threads.values().stream()
        .filter(thread -> !runnable.contains(thread))
        .filter(thread -> thread.thread().getState() != Thread.State.WAITING)
        .map(thread -> thread + " " + thread.thread().getState())
        .toList();
  }

  /**
   * Called by the JDK's code when a thread can run: by the running thread, or from outside. It must
   * not throw: an exception would terminate the JDK's thread, and then no thread of this JVM would
   * ever be notified again.
   */
  private void submitted(Runnable continuation) {
    Thread here = Thread.currentThread();
    SimulatedThread running = current; // may change to another thread or null at any moment
    if (here.equals(carrier) || running != null && here.equals(running.thread())) {
      enqueue(continuation);
    } else {
      synchronized (fromOutside) {
        fromOutside.add(continuation);
      }
    }
  }

  private List<SimulatedThread> fromOutside() {
    List<SimulatedThread> woken = new ArrayList<>();
    synchronized (fromOutside) {
      for (Runnable continuation : fromOutside) {
        SimulatedThread thread = threads.get(continuation);
        if (thread != null) woken.add(thread);
      }
      fromOutside.clear();
    }
    woken.sort(Comparator.comparingLong(SimulatedThread::number));
    return woken;
  }

  private void enqueue(Runnable continuation) {
    SimulatedThread thread = threads.get(continuation);
    if (thread != null && !thread.process().isDead()) runnable.add(thread);
  }

  /** The stacks of all threads, in readable form. */
  public String stacks() {
    StringBuilder all = new StringBuilder();
    threads.values().stream()
        .sorted(Comparator.comparingLong(SimulatedThread::number))
        .forEach(thread -> {
          all.append(thread).append(' ').append(thread.thread().getState()).append('\n');
          for (StackTraceElement at : thread.thread().getStackTrace()) {
            if (at.getClassName().startsWith("io.backstay"))
              all.append("    ").append(at).append('\n');
          }
        });
    return all.toString();
  }
}
