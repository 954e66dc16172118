package io.backstay.chain;

import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.function.Predicate;

/**
 * Finds the diff with the furthest end that can be applied at a gid. The gids must increase from
 * call to call, so a chain of n diffs takes n log n steps.
 */
final class Furthest {
  private final Iterator<Diff> byBegin;
  private final PriorityQueue<Diff> begun = new PriorityQueue<>(DiffChain.PROGRESS);
  private Diff next;

  private Furthest(List<Diff> byBegin) {
    this.byBegin = byBegin.iterator();
    advance();
  }

  static Furthest of(Collection<Diff> diffs) {
    return new Furthest(
        diffs.stream().sorted(Comparator.comparingLong(diff -> diff.from().begin())).toList());
  }

  /**
   * The diff with the furthest end among those that begin at {@code reached} or before.
   *
   * @param reached not less than in the last call
   * @param fits a diff that is refused once is never tried again
   */
  Optional<Diff> from(long reached, Predicate<Diff> fits) {
    while (next != null && next.from().begin() <= reached) {
      begun.add(next);
      advance();
    }
    while (!begun.isEmpty() && !fits.test(begun.peek())) begun.poll();
    return Optional.ofNullable(begun.peek());
  }

  private void advance() {
    next = byBegin.hasNext() ? byBegin.next() : null;
  }
}
