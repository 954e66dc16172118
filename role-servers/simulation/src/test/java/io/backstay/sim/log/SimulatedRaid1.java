package io.backstay.sim.log;

import java.util.List;
import java.util.function.LongSupplier;

/**
 * A software RAID 1 with two storages: every request to one is repeated at the other, in the same
 * order. After one has been offline, the differences are copied.
 */
public final class SimulatedRaid1 {
  private final VolumeHistory first;
  private final VolumeHistory second;
  private final LongSupplier clock;
  private int next;
  private boolean mayDiffer;

  /**
   * @param clock in nanoseconds, as in the histories
   */
  public SimulatedRaid1(VolumeHistory first, VolumeHistory second, LongSupplier clock) {
    this.clock = clock;
    this.first = first;
    this.second = second;
  }

  /** Called for a new process of either storage: it may lack some changes. */
  public void onProcessStart() {
    mayDiffer = true;
  }

  /**
   * Mirrors all later requests to the first storage onto the second.
   *
   * @param clients the clients of the second storage
   */
  public void catchUp(SimulatedNbdClients clients) throws InterruptedException {
    if (mayDiffer) copy(clients);
    List<SectorChange> changes = first.changes();
    while (next < changes.size() && !mayDiffer) {
      SectorChange one = changes.get(next++);
      if (!clients.mirrorChange(same(one.expectedNumber(), one.from, one.to))) return;
    }
  }

  /** Copies one moment of the first storage. From then on, the second one follows it again. */
  private void copy(SimulatedNbdClients clients) throws InterruptedException {
    mayDiffer = false;
    next = first.changes().size();
    long[] wanted = first.imageAt(first.latestMoment());
    long[] held = second.imageAt(second.latestMoment());
    for (int from = 0; from < wanted.length; from++) {
      int to = from;
      while (to < wanted.length && wanted[to] == wanted[from] && wanted[to] != held[to]) to++;
      if (to > from && !clients.mirrorChange(same(wanted[from], from, to))) return;
      if (to > from) from = to - 1;
    }
  }

  /** A change with the same data at the same position. */
  private SectorChange same(long number, int from, int to) {
    return new SectorChange(
        number, from, to, number == 0, second.latestMoment(), clock.getAsLong());
  }
}
