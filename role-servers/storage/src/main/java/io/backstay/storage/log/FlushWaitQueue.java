package io.backstay.storage.log;

import io.backstay.nbd.Export.Callback;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/** Flush requests waiting for durable entries. Not thread-safe: {@link LogTail} guards it. */
final class FlushWaitQueue {
  private record Waiter(long number, long sequence, Callback callback) {}

  private final PriorityQueue<Waiter> waiters =
      new PriorityQueue<>(
          Comparator.comparingLong(Waiter::number).thenComparingLong(Waiter::sequence));
  private long sequence;

  /** Completes the request once the entries below {@code number} are durable. */
  void add(long number, Callback callback) {
    waiters.add(new Waiter(number, sequence++, callback));
  }

  boolean isEmpty() {
    return waiters.isEmpty();
  }

  /** Removes and returns, in order, the requests waiting for entries below this number. */
  List<Callback> removeUpTo(long number) {
    List<Callback> callbacks = new ArrayList<>();
    while (!waiters.isEmpty() && waiters.peek().number() <= number)
      callbacks.add(waiters.poll().callback());
    return callbacks;
  }
}
