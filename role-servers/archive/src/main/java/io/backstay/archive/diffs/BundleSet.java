package io.backstay.archive.diffs;

import io.backstay.chain.BundleName;
import io.backstay.diff.DiffDraft;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The bundles of one volume. Thread-safe; readers take no lock.
 *
 * <p><b>The newest copy wins.</b> After a crash, a diff may exist twice. A loose file is newer than
 * any bundle, and bundles are ordered by their serials. Loading drops the older copies.
 *
 * <p><b>Edits</b> take effect in memory. Saving them writes a new bundle and makes it durable, then
 * deletes the old one. A bundle without members is just deleted, which needs no space.
 */
final class BundleSet {
  private static final Logger LOG = LoggerFactory.getLogger(BundleSet.class);

  /** The size of the Bloom filter that saves looking for a loose copy of each member. */
  private static final int FILTER_BITS = 1 << 20;

  private final Directory directory;
  private final ChainReadCache memory;
  private final CloseableLock editLock = new CloseableLock();
  private final AtomicLong drafts = new AtomicLong();
  private long serial;

  /** Newest first. */
  private volatile List<Bundle> bundles = List.of();

  private volatile boolean isDetached;

  BundleSet(Directory directory, ChainReadCache memory) {
    this.directory = directory;
    this.memory = memory;
  }

  // ---- loading

  /** Call once, when all names in the directory are durable. Returns the number of loose diffs. */
  long loadAll() throws IOException {
    BitSet loose = new BitSet();
    AtomicLong files = new AtomicLong();
    list(name ->
        DiffFileNameScanner.ParsedName.parse(name)
            .ifPresent(parsed -> {
              loose.set(Math.floorMod(parsed.toGid(), FILTER_BITS));
              files.incrementAndGet();
            }));
    for (Bundle bundle : bundles) load(bundle, gid -> loose.get(Math.floorMod(gid, FILTER_BITS)));
    return files.get() / 2;
  }

  private void list(Directory.Visitor otherNames) throws IOException {
    List<Bundle> found = new ArrayList<>();
    directory.scan(text -> {
      Optional<BundleName> name = BundleName.parse(text);
      if (name.isPresent()) found.add(new Bundle(directory, name.get(), memory));
      else otherNames.visit(text);
    });
    found.sort(Comparator.comparingLong(bundle -> -bundle.name().serial()));
    if (!found.isEmpty()) serial = found.getFirst().name().serial();
    bundles = List.copyOf(found);
  }

  /** Returns the members of which there is no newer copy; none if the bundle is unreadable. */
  List<BundleTable.Member> load(Bundle bundle, LongPredicate mayBeLoose) {
    try (var _ = editLock.acquire()) {
      List<Bundle> others = overlapping(bundle);
      List<BundleTable.Member> members = new ArrayList<>();
      for (Bundle.Entry entry : bundle.readEntries()) {
        BundleTable.Member member = entry.member();
        boolean isNewest = !(mayBeLoose.test(member.toGid()) && hasLooseCopy(member));
        for (Bundle.Entry copy : copies(others, member.fromGid(), member.toGid()))
          if (copy.bundle().name().serial() > bundle.name().serial()) isNewest = false;
          else copy.bundle().drop(copy);
        if (isNewest) members.add(member);
        else bundle.drop(entry);
      }
      bundle.onLoaded(members);
      return members;
    } catch (IOException e) {
      onUnreadable(bundle, e);
      return List.of();
    }
  }

  /** Also deletes a sidecar that a crash has left without its wdiff. */
  private boolean hasLooseCopy(BundleTable.Member member) throws IOException {
    if (!directory.exists(member.sidecarName())) return false;
    if (directory.exists(member.wdiffName())
        || directory.exists(member.withMergeableToggled().wdiffName())) return true;
    directory.delete(member.sidecarName());
    return false;
  }

  private List<Bundle> overlapping(Bundle bundle) {
    return bundles.stream()
        .filter(other ->
            !other.equals(bundle)
                && other.name().fromGid() < bundle.name().toGid()
                && bundle.name().fromGid() < other.name().toGid())
        .toList();
  }

  private void onUnreadable(Bundle bundle, IOException cause) {
    if (bundle.failure().isEmpty() && !bundle.isEmpty())
      LOG.error(
          "{}: cannot read {}: {}",
          directory.description(),
          bundle.name().fileName(),
          cause.toString());
    bundle.onUnreadable(cause);
  }

  /**
   * From now on, another instance owns the directory, and this one only serves its last readers.
   */
  void detach() {
    try (var _ = editLock.acquire()) {
      isDetached = true;
    }
  }

  // ---- reading

  List<Bundle> all() {
    return bundles;
  }

  /** Whether a bundle may contain this file. Reads nothing. */
  boolean covers(DiffFileNameScanner.ParsedName name) {
    for (Bundle bundle : bundles)
      if (bundle.name().covers(name.fromGid(), name.toGid())) return true;
    return false;
  }

  boolean isKnownMember(DiffFileNameScanner.ParsedName name) {
    return bundles.stream().anyMatch(bundle -> bundle.isKnownToHold(name.fromGid(), name.toGid()));
  }

  /**
   * Calls a function with the member that has this wdiff or sidecar.
   *
   * @throws NoSuchFileException if there is none, or if its bundle is missing or has no intact
   *     table
   */
  <T> T access(
      DiffFileNameScanner.ParsedName name, SharedCache.ValueFunction<Bundle.Entry, T> function)
      throws IOException {
    try {
      return function.apply(find(name));
    } catch (NoSuchFileException e) {
      // The bundle may just have been replaced.
      try (var _ = editLock.acquire()) {
        if (isDetached) list(_ -> {});
        return function.apply(find(name));
      }
    }
  }

  private Bundle.Entry find(DiffFileNameScanner.ParsedName name) throws IOException {
    Optional<IOException> failure = Optional.empty();
    for (Bundle bundle : bundles) {
      try {
        Optional<Bundle.Entry> found =
            bundle
                .find(name.fromGid(), name.toGid())
                .filter(entry ->
                    name.text().equals(entry.member().wdiffName())
                        || name.text().equals(entry.member().sidecarName()));
        if (found.isPresent()) return found.get();
      } catch (DamagedDiffException | NoSuchFileException e) {
        onUnreadable(bundle, e);
      } catch (IOException e) {
        failure = Optional.of(e);
      }
    }
    throw failure.orElseGet(
        () -> new NoSuchFileException(directory.description() + "/" + name.text()));
  }

  /** The copies of a diff in all readable bundles. */
  List<Bundle.Entry> copies(StoredDiff stored) {
    return copies(bundles, stored.fromGid(), stored.toGid()).stream()
        .filter(entry -> entry.member().sidecarName().equals(stored.sidecarName()))
        .toList();
  }

  private List<Bundle.Entry> copies(List<Bundle> candidates, long fromGid, long toGid) {
    List<Bundle.Entry> found = new ArrayList<>();
    for (Bundle bundle : candidates) {
      try {
        bundle.find(fromGid, toGid).ifPresent(found::add);
      } catch (IOException e) {
        onUnreadable(bundle, e);
      }
    }
    return found;
  }

  /** Visits the files in all readable bundles, including bundles that are written meanwhile. */
  void scan(Directory.Visitor visitor) throws IOException {
    Set<Bundle> visited = new HashSet<>();
    while (!visited.containsAll(bundles))
      for (Bundle bundle : bundles.reversed()) {
        if (!visited.add(bundle)) continue;
        for (Bundle.Entry entry : readEntriesOrNone(bundle)) {
          visitor.visit(entry.member().wdiffName());
          visitor.visit(entry.member().sidecarName());
        }
      }
  }

  private List<Bundle.Entry> readEntriesOrNone(Bundle bundle) {
    try {
      return bundle.readEntries();
    } catch (IOException e) {
      onUnreadable(bundle, e);
      return List.of();
    }
  }

  // ---- adding

  BundleDraft createDraft(Directory view, List<BundleTable.Member> members, ByteBuffer buffer)
      throws IOException {
    String name =
        "bundle-%d-%d%s"
            .formatted(
                members.getFirst().fromGid(), drafts.incrementAndGet(), DiffSetLoader.TEMPORARY);
    return new BundleDraft(new DiffDraft(view, name, buffer), members, memory);
  }

  /** Makes a finished draft durable under its final name, then drops all older bundled copies. */
  void publish(int session, BundleDraft draft) throws IOException {
    try (var _ = editLock.acquire()) {
      if (isDetached) throw new IOException(directory.description() + " is being moved or deleted");
      List<BundleTable.Member> members = draft.members();
      BundleName name =
          new BundleName(
              session, members.getFirst().fromGid(), members.getLast().toGid(), ++serial);
      Bundle bundle = new Bundle(directory, name, memory);
      bundle.onWritten(draft);
      try {
        draft.rename(name);
        directory.sync();
      } catch (IOException e) {
        bundle.dropAll(); // The file may exist, so it stays listed until it has been deleted.
        throw e;
      } finally {
        bundles = Stream.concat(Stream.of(bundle), all().stream()).toList();
      }
      List<Bundle> older = overlapping(bundle);
      for (BundleTable.Member member : members)
        for (Bundle.Entry copy : copies(older, member.fromGid(), member.toGid()))
          copy.bundle().drop(copy);
    }
  }

  // ---- editing

  void drop(StoredDiff stored) {
    if (!covers(DiffFileNameScanner.ParsedName.of(stored))) return;
    try (var _ = editLock.acquire()) {
      for (Bundle.Entry entry : copies(stored)) entry.bundle().drop(entry);
    }
  }

  void dropAll(Bundle bundle) {
    try (var _ = editLock.acquire()) {
      bundle.dropAll();
    }
  }

  void toggleMergeable(StoredDiff stored) throws IOException {
    try (var _ = editLock.acquire()) {
      Bundle.Entry entry = find(DiffFileNameScanner.ParsedName.of(stored));
      entry.bundle().toggleMergeable(entry);
    }
  }

  /**
   * Deletes the empty bundles, then rewrites the selected ones if they have edits. A failure does
   * not affect the other bundles.
   */
  void saveEdits(Predicate<Bundle> which) throws IOException {
    if (bundles.stream().noneMatch(Bundle::hasEdits)) return;
    deleteEmpty();
    Optional<IOException> failure = Optional.empty();
    for (Bundle bundle : bundles) {
      if (!bundle.hasEdits() || !which.test(bundle)) continue;
      try {
        rewrite(bundle);
      } catch (IOException e) {
        failure = Optional.of(e);
      }
    }
    if (failure.isPresent()) throw failure.get();
  }

  private void deleteEmpty() throws IOException {
    try (var _ = editLock.acquire()) {
      List<Bundle> empty = bundles.stream().filter(Bundle::isEmpty).toList();
      if (empty.isEmpty() || isDetached) return;
      for (Bundle bundle : empty) directory.delete(bundle.name().fileName());
      directory.sync();
      bundles = all().stream().filter(bundle -> !bundle.isEmpty()).toList();
      memory.bundleTables.invalidateIf(Bundle::isEmpty);
    }
  }

  /** Fails if a frame cannot be read at all, because that may be temporary. */
  private void rewrite(Bundle bundle) throws IOException {
    try (var _ = editLock.acquire()) {
      if (bundle.isEmpty()) return;
      // A new serial would let its members win over copies that arrived while it was unreadable.
      if (bundle.failure().isPresent() || isDetached)
        throw new IOException(
            "%s/%s cannot be changed now"
                .formatted(directory.description(), bundle.name().fileName()));
      List<Bundle.Entry> entries = bundle.readEntries();
      try (BufferPool.Lease lease = memory.acquireBundleBuffer();
          BundleReader old = bundle.open();
          BundleDraft draft =
              createDraft(
                  directory.withReserveAccess(),
                  entries.stream().map(Bundle.Entry::member).toList(),
                  lease.buffer())) {
        for (Bundle.Entry entry : entries) {
          int[] positions = entry.table().positionsOf(entry.index());
          for (int i = 1; i < positions.length; i++)
            draft.writeFrame(old.readFrameForCopy(positions[i - 1], positions[i]));
        }
        draft.finish();
        publish(bundle.name().session(), draft);
      }
      bundle.dropAll();
      deleteEmpty();
    }
  }

  /**
   * If this diff is the first in a bundle, checks both tables. Returns true if one was damaged, and
   * the bundle has been rewritten.
   */
  boolean repairTables(StoredDiff stored) {
    for (Bundle.Entry entry : copies(stored)) {
      Bundle bundle = entry.bundle();
      if (!bundle.isFirst(entry)) continue;
      try (BundleReader reader = bundle.open()) {
        if (reader.hasBothTables()) continue;
        LOG.warn(
            "{}: rewriting {}, which has a damaged table",
            directory.description(),
            bundle.name().fileName());
        bundle.evictTable();
        rewrite(bundle);
        return true;
      } catch (IOException e) {
        LOG.warn(
            "{}: cannot repair {}: {}",
            directory.description(),
            bundle.name().fileName(),
            e.toString());
      }
    }
    return false;
  }
}
