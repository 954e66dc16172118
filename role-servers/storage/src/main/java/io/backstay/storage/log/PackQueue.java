package io.backstay.storage.log;

import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Entries waiting to be written to the log device, grouped in packs. Not thread-safe: {@link
 * LogTail} guards it.
 */
final class PackQueue {
  /**
   * A closed pack, to which no records can be added.
   *
   * @param firstWrite time of its first record
   * @param closed time when it was closed; later records are in another pack
   */
  record Pack(
      long lsid, long endLsid, List<TailEntry> entries, Instant firstWrite, Instant closed) {}

  /**
   * Packs to be written and flushed together.
   *
   * @param endNumber number of the entry after the last one
   */
  record Batch(List<Pack> packs, long lsid, long endLsid, long endNumber) {}

  private final ArrayDeque<Pack> closed = new ArrayDeque<>();
  private List<TailEntry> open = new ArrayList<>();
  private Instant openSince = Instant.EPOCH;

  void openPack(Instant now) {
    closePack(now);
    openSince = now;
  }

  void add(TailEntry entry) {
    open.add(entry);
  }

  void closePack(Instant now) {
    if (open.isEmpty()) return;
    TailEntry last = open.getLast();
    closed.add(new Pack(last.packLsid(), last.endLsid(), open, openSince, now));
    open = new ArrayList<>();
  }

  boolean isEmpty() {
    return open.isEmpty() && closed.isEmpty();
  }

  /**
   * Takes as many of the oldest closed packs as fit, at least one. Empty if there are none.
   *
   * @param blocksMax limit on their total size; the first pack alone may exceed it
   */
  Optional<Batch> takeBatch(int blocksMax) {
    if (closed.isEmpty()) return Optional.empty();
    List<Pack> packs = new ArrayList<>();
    packs.add(closed.poll());
    long begin = packs.getFirst().lsid();
    while (!closed.isEmpty() && closed.peek().endLsid() - begin <= blocksMax)
      packs.add(closed.poll());
    Pack last = packs.getLast();
    return Optional.of(
        new Batch(packs, begin, last.endLsid(), last.entries().getLast().number() + 1));
  }
}
