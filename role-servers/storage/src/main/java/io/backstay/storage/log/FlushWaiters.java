package io.backstay.storage.log;

import io.backstay.nbd.Export.Answer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/** Flush requests waiting for durable entries. Not thread-safe: {@link Tail} guards it. */
final class FlushWaiters {
  private record Waiter(long number, long came, Answer answer) {}

  private final PriorityQueue<Waiter> waiters =
      new PriorityQueue<>(Comparator.comparingLong(Waiter::number).thenComparingLong(Waiter::came));
  private long came;

  /** Completes the request once the entries below {@code number} are durable. */
  void add(long number, Answer answer) {
    waiters.add(new Waiter(number, came++, answer));
  }

  boolean isEmpty() {
    return waiters.isEmpty();
  }

  /** Removes and returns, in order, the requests waiting for entries below this number. */
  List<Answer> upTo(long number) {
    List<Answer> answers = new ArrayList<>();
    while (!waiters.isEmpty() && waiters.peek().number() <= number)
      answers.add(waiters.poll().answer());
    return answers;
  }
}
