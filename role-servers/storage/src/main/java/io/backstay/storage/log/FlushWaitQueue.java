package io.backstay.storage.log;

import io.backstay.nbd.Export.ReplyCallback;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/** Flush requests waiting for durable entries. Not thread-safe: {@link LogTail} guards it. */
final class FlushWaitQueue {
  private record Waiter(long number, long sequence, ReplyCallback callback) {}

  private final PriorityQueue<Waiter> waiters =
      new PriorityQueue<>(
          Comparator.comparingLong(Waiter::number).thenComparingLong(Waiter::sequence));
  private long sequence;

  /** Completes the request once the entries below {@code number} are durable. */
  void add(long number, ReplyCallback callback) {
    waiters.add(new Waiter(number, sequence++, callback));
  }

  boolean isEmpty() {
    return waiters.isEmpty();
  }

  /** Removes and returns, in order, the requests waiting for entries below this number. */
  List<ReplyCallback> removeUpTo(long number) {
    List<ReplyCallback> callbacks = new ArrayList<>();
    while (!waiters.isEmpty() && waiters.peek().number() <= number)
      callbacks.add(waiters.poll().callback());
    return callbacks;
  }
}
