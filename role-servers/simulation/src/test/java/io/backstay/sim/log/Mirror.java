package io.backstay.sim.log;

import java.util.List;
import java.util.function.LongSupplier;

/**
 * A software RAID 1 with two storages: every request to one is repeated at the other, in the same
 * order. After one has been offline, the differences are copied.
 */
public final class Mirror {
  private final VolumeHistory first;
  private final VolumeHistory second;
  private final LongSupplier clock;
  private int next;
  private boolean mayDiffer;

  /**
   * @param clock in nanoseconds, as in the histories
   */
  public Mirror(VolumeHistory first, VolumeHistory second, LongSupplier clock) {
    this.clock = clock;
    this.first = first;
    this.second = second;
  }

  /** Called for a new process of either storage: it may lack some changes. */
  public void begins() {
    mayDiffer = true;
  }

  /**
   * Mirrors all later requests to the first storage onto the second.
   *
   * @param clients the clients of the second storage
   */
  public void bring(Clients clients) throws InterruptedException {
    if (mayDiffer) copy(clients);
    List<Change> changes = first.changes();
    while (next < changes.size() && !mayDiffer) {
      Change one = changes.get(next++);
      if (!clients.repeat(same(one.found(), one.from, one.to))) return;
    }
  }

  /** Copies one moment of the first storage. From then on, the second one follows it again. */
  private void copy(Clients clients) throws InterruptedException {
    mayDiffer = false;
    next = first.changes().size();
    long[] wanted = first.imageAt(first.asked());
    long[] held = second.imageAt(second.asked());
    for (int from = 0; from < wanted.length; from++) {
      int to = from;
      while (to < wanted.length && wanted[to] == wanted[from] && wanted[to] != held[to]) to++;
      if (to > from && !clients.repeat(same(wanted[from], from, to))) return;
      if (to > from) from = to - 1;
    }
  }

  /** A change with the same data at the same position. */
  private Change same(long number, int from, int to) {
    return new Change(number, from, to, number == 0, second.asked(), clock.getAsLong());
  }
}
