package io.backstay.proxy;

import java.util.BitSet;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A sorted set of diff ids that uses one bit per id: about 2 KiB for a day of cuts, regardless of
 * insertion order. Not thread-safe.
 */
final class DiffIdSet {
  private static final int PAGE_GIDS = 4096;

  /** Keyed by the first id that a page covers. No page is empty. */
  private final TreeMap<DiffId, BitSet> pages = new TreeMap<>();

  private static DiffId page(DiffId id) {
    return new DiffId(id.session(), id.gid() - bit(id));
  }

  private static int bit(DiffId id) {
    return Math.floorMod(id.gid(), PAGE_GIDS);
  }

  private static DiffId idAt(DiffId page, int bit) {
    return new DiffId(page.session(), page.gid() + bit);
  }

  boolean contains(DiffId id) {
    BitSet bits = pages.get(page(id));
    return bits != null && bits.get(bit(id));
  }

  boolean add(DiffId id) {
    if (contains(id)) return false;
    pages.computeIfAbsent(page(id), _ -> new BitSet()).set(bit(id));
    return true;
  }

  boolean remove(DiffId id) {
    if (!contains(id)) return false;
    BitSet bits = pages.get(page(id));
    bits.clear(bit(id));
    if (bits.isEmpty()) pages.remove(page(id));
    return true;
  }

  void clear() {
    pages.clear();
  }

  boolean isEmpty() {
    return pages.isEmpty();
  }

  int size() {
    return pages.values().stream().mapToInt(BitSet::cardinality).sum();
  }

  DiffIdSet without(DiffIdSet other) {
    DiffIdSet rest = new DiffIdSet();
    pages.forEach((page, bits) -> {
      BitSet left = (BitSet) bits.clone();
      if (other.pages.containsKey(page)) left.andNot(other.pages.get(page));
      if (!left.isEmpty()) rest.pages.put(page, left);
    });
    return rest;
  }

  Optional<DiffId> first() {
    return Optional.ofNullable(pages.firstEntry()).map(DiffIdSet::first);
  }

  Optional<DiffId> first(int session) {
    return Optional.ofNullable(pages.ceilingEntry(new DiffId(session, 0)))
        .map(DiffIdSet::first)
        .filter(id -> id.session() == session);
  }

  private static DiffId first(Map.Entry<DiffId, BitSet> page) {
    return idAt(page.getKey(), page.getValue().nextSetBit(0));
  }

  Optional<DiffId> last(int session) {
    return Optional.ofNullable(pages.floorEntry(new DiffId(session, Long.MAX_VALUE)))
        .map(page -> idAt(page.getKey(), page.getValue().length() - 1))
        .filter(id -> id.session() == session);
  }

  Stream<DiffId> stream() {
    return pages.entrySet().stream()
        .flatMap(page -> page.getValue().stream().mapToObj(bit -> idAt(page.getKey(), bit)));
  }
}
