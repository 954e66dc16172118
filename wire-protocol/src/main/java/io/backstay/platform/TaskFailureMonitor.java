package io.backstay.platform;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Collects the failures of one process's background tasks, for {@code doctor}. Thread-safe. */
public final class TaskFailureMonitor {
  /** Limits the size of a server's status reply. */
  private static final int REPORTED_MAX = 10;

  private static final int REASON_CHARACTERS_MAX = 300;

  /** Nothing restarts a thread that has crashed, so its report only expires. */
  private static final Duration CRASH_REPORTED_FOR = Duration.ofDays(1);

  private final Set<PeriodicTask> tasks = ConcurrentHashMap.newKeySet();
  private final Deque<TaskFailure> crashes = new ArrayDeque<>();

  void add(PeriodicTask task) {
    tasks.add(task);
  }

  void remove(PeriodicTask task) {
    tasks.remove(task);
  }

  synchronized void recordCrash(String thread, Throwable cause, Instant now) {
    if (crashes.size() == REPORTED_MAX) crashes.removeFirst();
    crashes.add(
        new TaskFailure("finish the thread '%s'".formatted(thread), now, describeCause(cause)));
  }

  /** The oldest failures, at most ten. */
  public synchronized List<TaskFailure> failures(Instant now) {
    crashes.removeIf(crash -> crash.since().plus(CRASH_REPORTED_FOR).isBefore(now));
    return Stream.concat(tasks.stream().flatMap(task -> task.failure().stream()), crashes.stream())
        .sorted(Comparator.comparing(TaskFailure::since).thenComparing(TaskFailure::task))
        .limit(REPORTED_MAX)
        .toList();
  }

  static String describeCause(Throwable cause) {
    String text = cause.toString();
    return text.substring(0, Math.min(text.length(), REASON_CHARACTERS_MAX));
  }
}
