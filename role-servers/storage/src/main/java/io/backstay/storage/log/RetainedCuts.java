package io.backstay.storage.log;

import io.backstay.model.Cut;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The cuts of one session that still have their log, oldest first. During a proxy outage, there may
 * be tens of thousands. Only the newest stay in memory; the others are read from the {@link
 * CutsFile} a page at a time. Not thread-safe.
 */
final class RetainedCuts {
  /** About 20 minutes' worth of cuts, so the file is never read while log transfer keeps up. */
  static final int RECENT_MAX = 256;

  private final CutsFile file;
  private final List<Cut> recent = new ArrayList<>();

  /** The oldest cut; empty if that cut is one of the recent cuts. Later gids are consecutive. */
  private Optional<Cut> paged = Optional.empty();

  private List<Cut> page = List.of();

  RetainedCuts(CutsFile file) {
    this.file = file;
  }

  /** Adds a cut that has already been written to the file. */
  void add(Cut cut) {
    recent.add(cut);
    if (recent.size() <= RECENT_MAX) return;
    Cut leaving = recent.removeFirst();
    if (paged.isEmpty()) paged = Optional.of(leaving);
  }

  int count() {
    return recent.size() + paged.map(cut -> (int) (recent.getFirst().gid() - cut.gid())).orElse(0);
  }

  Optional<Cut> oldest() {
    return paged.or(() -> recent.stream().findFirst());
  }

  /** The newest cuts, in ascending order. */
  List<Cut> recent() {
    return List.copyOf(recent);
  }

  /** Empty if no cut with this gid is kept. */
  Optional<Cut> find(long gid) throws IOException {
    if (paged.isEmpty() || gid < paged.get().gid() || gid >= recent.getFirst().gid())
      return recent.reversed().stream().filter(cut -> cut.gid() == gid).findFirst();
    if (page.isEmpty() || gid < page.getFirst().gid() || gid > page.getLast().gid())
      page = file.readCuts(gid, (int) Math.min(RECENT_MAX, recent.getFirst().gid() - gid));
    return Optional.of(page.get((int) (gid - page.getFirst().gid())));
  }

  /** Writes all cuts except the oldest to the sink, in order. */
  void writeAllButOldest(CutsFile.EntrySink sink) throws IOException {
    if (recent.isEmpty()) return;
    if (paged.isPresent())
      for (long gid = paged.get().gid() + 1; gid < recent.getFirst().gid(); gid++)
        sink.accept(CutsFileEntry.cut(find(gid).orElseThrow()));
    for (Cut cut : recent.subList(paged.isPresent() ? 0 : 1, recent.size()))
      sink.accept(CutsFileEntry.cut(cut));
  }

  /** Removes the cuts before this lsid, except the newest one. */
  void removeBelow(long lsid) throws IOException {
    while (paged.isPresent() && paged.get().lsid() < lsid) {
      long next = paged.get().gid() + 1;
      if (next == recent.getFirst().gid() || recent.getFirst().lsid() < lsid) dropPaged();
      else paged = find(next);
    }
    while (recent.size() > 1 && recent.getFirst().lsid() < lsid) recent.removeFirst();
  }

  /** A copy with only the recent cuts. */
  RetainedCuts withoutPaged() {
    RetainedCuts copy = new RetainedCuts(file);
    copy.recent.addAll(recent);
    return copy;
  }

  void dropPaged() {
    paged = Optional.empty();
    page = List.of();
  }

  /** Keeps only the matching recent cuts. No cut may be added afterwards. */
  void retainIf(Predicate<Cut> wanted) {
    dropPaged();
    recent.removeIf(wanted.negate());
  }
}
