package io.backstay.storage;

import io.backstay.model.Cut;
import java.util.ArrayDeque;
import java.util.Optional;

/**
 * The cuts of one session that have reached a proxy but not yet all archives. While an archive is
 * down, only evenly spaced cuts and the newest one are remembered. The storage server then releases
 * its log in larger steps, but never too early. Not thread-safe.
 */
final class UnarchivedCuts {
  static final int MAX = 256;

  private final ArrayDeque<Cut> cuts = new ArrayDeque<>();

  /** Only cuts whose gid is a multiple of this number are remembered. */
  private long stride = 1;

  void add(Cut cut) {
    if (!cuts.isEmpty() && cuts.getLast().gid() % stride != 0) cuts.removeLast();
    while (cuts.size() >= MAX) {
      stride *= 2;
      cuts.removeIf(existing -> existing.gid() % stride != 0);
    }
    cuts.add(cut);
  }

  /** Forgets the cuts up to this gid, and returns the newest of them. */
  Optional<Cut> removeUpTo(long gid) {
    Optional<Cut> newest = Optional.empty();
    while (!cuts.isEmpty() && cuts.getFirst().gid() <= gid)
      newest = Optional.of(cuts.removeFirst());
    if (cuts.size() < MAX / 4) stride = 1;
    return newest;
  }
}
