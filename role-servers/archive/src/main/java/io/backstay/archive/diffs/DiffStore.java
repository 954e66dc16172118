package io.backstay.archive.diffs;

import io.backstay.chain.BundleName;
import io.backstay.chain.Diff;
import io.backstay.diff.DiffDraft;
import io.backstay.model.LogSession;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.DiskSpaceInfo;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the diffs of one volume in the directory {@code diffs} of the volume. Each is a wdiff that
 * walb-tools can read, with a {@link DiffSidecar} next to it.
 *
 * <p><b>Order.</b> The data is made durable first, then the sidecar, and then the wdiff gets its
 * final name. The directory fsync that follows is the commit, and only then is the diff
 * acknowledged. On deletion, the wdiff is removed first, then the sidecar. The directory listing is
 * therefore the only record needed.
 *
 * <p><b>Bundles.</b> Small diffs later move into bundles ({@link DiffBundler}, {@link BundleSet}).
 * If a removed diff is still in its bundle after a restart, it is removed again, like a pinned one.
 *
 * <p><b>Index.</b> The subdirectory {@code index} contains the list of diffs ({@link
 * DiffListSegmentStore}) and merged tables of their extents ({@link ExtentIndexStore}), so that
 * memory does not grow with the history. This subdirectory is derived from the other files, and may
 * be deleted at any time.
 *
 * <p><b>Readers</b> pin the diffs that they read. A diff that is replaced while pinned leaves the
 * set, but its files are deleted only when the last reader closes, or after a restart. Any thread
 * may read at any time; changes are serialised.
 */
public final class DiffStore {
  public static final String DIRECTORY = "diffs";

  private static final String INDEX = "index";
  private static final int FEW_NAMES = 1000;

  private static final Logger LOG = LoggerFactory.getLogger(DiffStore.class);

  private final Directory directory;
  private final DiffFiles files;
  private final BundleSet bundles;
  private final DiffBundler bundler;
  private final LostBundleTracker lostBundles;
  private final UnreadableDiffTracker unreadable;
  private final AppliedCutLog applied;
  private final DiffListSegmentStore segments;
  private final ExtentIndexStore indexes;
  private final DiffSet diffs;

  private final FailedDiffRenameTracker diffTracker;
  private final AtomicLong drafts = new AtomicLong();
  private final AtomicLong removalCount = new AtomicLong();
  private final CloseableLock changeLock = new CloseableLock();
  private final CloseableLock pinLock = new CloseableLock();
  private final DiffPinTracker pins = new DiffPinTracker();
  private final OfferedDiffClassifier offerClassifier;

  private DiffStore(Directory directory, Optional<Directory> cache, ChainReadCache memory)
      throws IOException {
    Directory index = LazyDirectory.of(cache.orElse(directory), INDEX);
    Directory scratch = cache.isPresent() ? index : directory;
    this.directory = directory;
    this.files = new DiffFiles(directory, memory);
    this.bundles = files.bundles();
    this.unreadable = new UnreadableDiffTracker(files);
    this.applied = new AppliedCutLog(files, memory);
    this.segments = new DiffListSegmentStore(files, index, memory);
    this.indexes = new ExtentIndexStore(index, scratch, this::temporaryName, memory);
    this.diffs = new DiffSet(segments::create);
    this.offerClassifier = new OfferedDiffClassifier(files, diffs, applied, memory, this::isIntact);
    this.diffTracker = new FailedDiffRenameTracker(directory);
    this.bundler = new DiffBundler(files, diffs, changeLock, memory);
    this.lostBundles = new LostBundleTracker(files, diffs);
  }

  /** Opens a store that has its index next to the diffs, and does not share its memory. */
  public static DiffStore open(Directory volume) throws IOException {
    return open(volume, Optional.empty(), new ChainReadCache());
  }

  /**
   * Opens the diffs of the volume, and completes any changes that were interrupted before a
   * restart. This lists the directory, and reads the sidecars that the index does not cover.
   *
   * @param cache where to keep the index; empty to keep it next to the diffs
   */
  public static DiffStore open(Directory volume, Optional<Directory> cache, ChainReadCache memory)
      throws IOException {
    Directory directory = LazyDirectory.of(volume, DIRECTORY);
    volume.sync();
    DiffStore store = new DiffStore(directory, cache, memory);
    try {
      store.indexes.deleteDrafts();
      // An earlier process may have renamed files without an fsync. The names must be durable
      // before they are used.
      directory.sync();
      store.bundler.onLooseDiffs(store.bundles.loadAll(), 0);
      store.loader().loadAll(store.segments.loadExisting());
      store.removeMergedParts();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    return store;
  }

  /** Whether {@link #open} may take long, because the directory has many files. */
  public static boolean hasManyFiles(Directory volume) throws IOException {
    class Enough extends IOException {}
    AtomicLong names = new AtomicLong();
    try {
      LazyDirectory.of(volume, DIRECTORY)
          .scan(name -> {
            long files =
                BundleName.parse(name)
                    .map(bundle ->
                        2 * Math.min(BundlePlan.DIFFS_MAX, bundle.toGid() - bundle.fromGid()))
                    .orElse(1L);
            if (names.addAndGet(files) > FEW_NAMES) throw new Enough();
          });
      return false;
    } catch (Enough e) {
      return true;
    }
  }

  private DiffSetLoader loader() {
    return new DiffSetLoader(files, diffs, unreadable, offerClassifier);
  }

  /** Deletes leftover diffs that a completed merge has already replaced. */
  private void removeMergedParts() throws IOException {
    for (DiffListSpan span : diffs.all().overlappingSpans().spans())
      for (StoredDiff merged : span) {
        if (merged.cuts() < 2) continue;
        DiffList within = diffs.all().withinGidRange(merged.fromGid(), merged.toGid());
        if (within.size() < 2 || !isIntact(merged)) continue;
        for (DiffListSpan candidates : within.spans()) {
          List<StoredDiff> parts = new ArrayList<>();
          for (StoredDiff part : candidates)
            if (offerClassifier.replaces(merged, part)) parts.add(part);
          remove(DiffList.of(parts), merged.toString());
        }
      }
  }

  // ---- queries

  /** All diffs, sorted by session and gids. Later changes do not affect the list. */
  public DiffList all() {
    return diffs.all();
  }

  /** The diffs of one log session, sorted by gids. */
  public DiffList diffsOfSession(LogSession session) {
    return all()
        .filterSpansByFirstDiff(stored ->
            stored.session().number() == session.number()
                && stored.session().uuid().equals(session.uuid()));
  }

  /** The size of the bundles and the loose wdiffs. */
  public long storedBytes() {
    List<Bundle> all = bundles.all();
    long looseBytes = all().bytes() - all.stream().mapToLong(Bundle::wdiffBytes).sum();
    return Math.max(0, looseBytes) + all.stream().mapToLong(Bundle::fileBytes).sum();
  }

  /** The space that a chain takes. Its share of a bundle is estimated from the gids. */
  public long estimateStoredBytes(DiffList chain) {
    if (chain.isEmpty()) return 0;
    long fromGid = chain.getFirst().fromGid();
    long toGid = chain.getLast().toGid();
    long saved = 0;
    for (Bundle bundle : bundles.all()) {
      BundleName name = bundle.name();
      long overlap = Math.min(toGid, name.toGid()) - Math.max(fromGid, name.fromGid());
      if (overlap > 0)
        saved +=
            (bundle.wdiffBytes() - bundle.fileBytes()) * overlap / (name.toGid() - name.fromGid());
    }
    return Math.max(0, chain.bytes() - saved);
  }

  /** Increases whenever the set of diffs changes. */
  public long modificationCount() {
    return diffs.version();
  }

  /** Stored diffs that are temporarily or permanently unusable. */
  public List<UnreadableDiff> excludedDiffs() {
    return lostBundles.addGapsTo(unreadable.all());
  }

  /**
   * Whether {@link #retryUnreadable} is worthwhile: a diff in {@link #excludedDiffs} may become
   * readable.
   */
  public boolean hasRetryableDiffs() {
    return unreadable.hasRetryable() || !lostBundles.all().isEmpty();
  }

  /** A gid greater than all gids of the stored diffs. */
  public long nextGid() {
    return all().lastOfEachSpan().mapToLong(stored -> stored.diff().to().end() + 1).max().orElse(0);
  }

  // ---- checking

  /**
   * Excludes diffs whose files have disappeared; points that need them cannot be restored. Lists
   * the directory without blocking changes.
   */
  public void excludeMissing() throws IOException {
    List<DiffListSegment> listed = diffs.segments();
    DiffFileNameScanner.SegmentMatcher segmentMatcher =
        new DiffFileNameScanner.SegmentMatcher(listed);
    files.scan(name -> {
      DiffFileNameScanner.ParsedName.parse(name).ifPresent(segmentMatcher::add);
    });
    Set<DiffListSegment> matching = Set.copyOf(segmentMatcher.matchingSegments());
    listed.removeIf(segment -> matching.contains(segment) && !segment.hasLoadFailed());
    for (DiffListSegment segment : listed)
      try (var _ = changeLock.acquire()) {
        if (!isReadable(segment)) continue;
        List<StoredDiff> missing = new ArrayList<>();
        for (StoredDiff stored : diffs.currentDiffs(segment.asSpan()))
          if (!files.exists(stored)) missing.add(stored);
        if (!missing.isEmpty()) unlist(missing, List.of());
        missing.forEach(unreadable::recordMissing);
      }
  }

  /** A segment that cannot be read is replaced with its surviving diffs. */
  private boolean isReadable(DiffListSegment segment) throws IOException {
    if (segment.isReadable()) return true;
    try (var _ = changeLock.acquire();
        var _ = pinLock.acquire()) {
      if (diffs.segments().contains(segment)) loader().reload(segment, pins::isPendingDelete);
      return false;
    }
  }

  /** Checks the listed diffs against their sidecars and wdiff sizes, and corrects the list. */
  public void reconcileWithFiles(DiffListSpan span) throws IOException {
    if (isReadable(span.segment())) for (StoredDiff stored : span) isIntact(stored);
  }

  /** Whether the files agree with the list. If they do not, the list is corrected. */
  private boolean isIntact(StoredDiff stored) throws IOException {
    if (agrees(stored)) return true;
    try (var _ = changeLock.acquire()) {
      Optional<StoredDiff> now = diffs.find(stored);
      if (now.isEmpty() || agrees(now.get())) return now.isPresent();
      Optional<StoredDiff> read =
          unreadable.read(now.get().diff().fileName(), stored.sidecarName());
      unlist(List.of(now.get()), read.stream().toList());
      return false;
    }
  }

  private boolean agrees(StoredDiff stored) throws IOException {
    try {
      return stored.readSidecar(files).fileBytes() == files.wdiffBytes(stored.diff().fileName());
    } catch (DamagedDiffException | NoSuchFileException e) {
      return false;
    }
  }

  /** Changes the set without modifying any file. */
  private void unlist(List<StoredDiff> removed, List<StoredDiff> added) {
    try (var _ = pinLock.acquire()) {
      diffs.replace(removed, added);
      removalCount.incrementAndGet();
    }
  }

  /** Adds the diffs that have become readable. Returns whether any unreadable diffs remain. */
  public boolean retryUnreadable() throws IOException {
    try (var _ = changeLock.acquire()) {
      List<StoredDiff> found = unreadable.retryAll();
      long before = diffs.version();
      if (!found.isEmpty()) diffs.add(found);
      for (Bundle bundle : lostBundles.all()) retry(bundle);
      if (diffs.version() != before) removeMergedParts();
      return hasRetryableDiffs();
    }
  }

  private void retry(Bundle lost) throws IOException {
    List<StoredDiff> found = new ArrayList<>();
    // A loose copy replaces a member only if it is durable.
    directory.sync();
    for (BundleTable.Member member : bundles.load(lost, _ -> true)) {
      Diff diff = Diff.parseFileName(member.wdiffName()).orElseThrow();
      if (!diffs.hasGids(diff) && !isPendingDelete(diff))
        found.add(
            StoredDiff.of(
                DiffSidecar.decodeFile(member.sidecarName(), member.sidecarFile()), diff));
    }
    found.forEach(unreadable::untrack);
    if (!found.isEmpty()) diffs.add(found);
    try (var _ = pinLock.acquire()) {
      if (lost.failure().isEmpty() || pins.hasPendingDeletes()) return;
    }
    if (!lostBundles.isReplaced(lost)) return;
    LOG.info(
        "{}: deleting {}, which is no longer needed",
        directory.description(),
        lost.name().fileName());
    bundles.dropAll(lost);
    bundles.saveEdits(Bundle::isEmpty);
  }

  private boolean isPendingDelete(Diff diff) {
    try (var _ = pinLock.acquire()) {
      return pins.isPendingDelete(diff);
    }
  }

  // ---- bundles

  /**
   * Writes at most one bundle, if this many small diffs are loose. Returns whether to call again.
   */
  public boolean bundleNext(int count) throws IOException {
    return bundler.bundleNext(count);
  }

  /** Rewrites the readable bundles in which diffs have been removed or renamed. */
  public void compactBundles() throws IOException {
    bundles.saveEdits(bundle -> bundle.failure().isEmpty());
  }

  /** A bundle that cannot be rewritten must not stop the work that frees space. */
  private void tryCompactBundles() {
    try {
      compactBundles();
    } catch (IOException e) {
      LOG.warn("{}: a bundle will be rewritten later: {}", directory.description(), e.toString());
    }
  }

  /** Call before the directory is moved, deleted or opened again. Readers may continue. */
  public void detach() {
    bundler.stop();
    bundles.detach();
  }

  // ---- the index

  /** Whether the history is long or large enough to have an index. */
  public boolean historyNeedsIndex() {
    return all().size() >= DiffListSegment.STORED_DIFFS_MIN || indexes.needsIndex(all());
  }

  /** Whether a cache file fits. Unlike {@link Directory#requireSpace}, this deletes nothing. */
  static boolean hasSpaceForCacheFile(Directory directory, long bytes) throws IOException {
    return directory.usableBytes() - bytes > DiskSpaceInfo.headroomBytes(directory.totalBytes());
  }

  /** Increases whenever diffs leave the set, which may make indexes obsolete. */
  public long removalCount() {
    return removalCount.get();
  }

  /**
   * Builds the next missing index needed to read the last point of this chain.
   *
   * @return false if no index is missing, or if there is no space for it
   */
  public boolean buildNextMissingIndex(DiffList chain) throws IOException {
    Optional<DiffList> missing = indexes.nextMissing(chain);
    Optional<Pin> pinned = missing.flatMap(this::pin);
    if (pinned.isEmpty()) return false;
    try (Pin pin = pinned.get()) {
      return indexes.build(pin, missing.get());
    }
  }

  /** Deletes the indexes that none of these chains can use. */
  public void deleteIndexesExcept(List<DiffList> chains) throws IOException {
    indexes.deleteExcept(chains);
  }

  /** Deletes the segment files that were already obsolete at the previous call. */
  public void deleteObsoleteSegments() throws IOException {
    segments.deleteUnused(() -> {
      try (var _ = changeLock.acquire();
          var _ = pinLock.acquire()) {
        return Stream.concat(all().spans().stream(), pins.pinnedSpans())
            .flatMap(span -> span.segment().file().stream())
            .collect(Collectors.toSet());
      }
    });
  }

  // ---- sidecars

  /**
   * @throws DamagedDiffException if the sidecar is missing or damaged
   */
  public DiffSidecar readSidecar(StoredDiff stored) throws IOException {
    return stored.readSidecar(files);
  }

  /**
   * Compares the two copies in a diff's sidecar, or of its bundle's table. If one is damaged,
   * rewrites the file and returns true.
   */
  public boolean repairSidecar(StoredDiff stored) throws IOException {
    if (bundles.repairTables(stored)) return true;
    byte[] bytes;
    try {
      bytes = files.readSidecar(stored.sidecarName());
    } catch (NoSuchFileException e) {
      throw new DamagedDiffException(stored, e);
    }
    int half = bytes.length / 2;
    if (Arrays.equals(bytes, 0, half, bytes, half, bytes.length)) return false;
    try (var _ = changeLock.acquire()) {
      if (diffs.find(stored).isEmpty()) return false;
      LOG.warn("{}: rewriting {}, which is damaged", directory.description(), stored.sidecarName());
      directory.writeAtomically(stored.sidecarName(), readSidecar(stored).encodeFile());
      return true;
    }
  }

  /** Recognises diffs and cuts that are already stored. */
  public OfferedDiffClassifier offerClassifier() {
    return offerClassifier;
  }

  // ---- adding

  /**
   * Creates a file for the data of a new wdiff.
   *
   * @param memory must be aligned, and its size must be a multiple of 4096 bytes. The caller owns
   *     the buffer and must keep it until the draft is committed or closed
   */
  public DiffDraft createDraft(ByteBuffer memory) throws IOException {
    return new DiffDraft(directory, temporaryName("draft"), memory);
  }

  /** Like {@link #createDraft}, but for a diff that replaces others. Works even on a full disk. */
  public DiffDraft createMergeDraft(ByteBuffer memory) throws IOException {
    return new DiffDraft(directory.withReserveAccess(), temporaryName("merge"), memory);
  }

  private String temporaryName(String what) {
    return "%s-%d%s".formatted(what, drafts.incrementAndGet(), DiffSetLoader.TEMPORARY);
  }

  /**
   * Commits the draft as a diff of the volume. The diff is durable when this returns. If the same
   * diff has arrived in the meantime, the draft is not used.
   *
   * @param mergeable whether a merge may remove the point at which the diff starts
   * @throws IOException on an IO error, or if the diff's gids already belong to a different part of
   *     the log
   */
  public StoredDiff commitDraft(DiffDraft draft, DiffSidecar sidecar, boolean mergeable)
      throws IOException {
    if (draft.sizeBytes() != sidecar.fileBytes())
      throw new IOException(
          "received a wdiff of %d bytes for %s, but its sidecar says %d"
              .formatted(draft.sizeBytes(), sidecar.toDiff(mergeable), sidecar.fileBytes()));
    draft.finishAndFlush();
    StoredDiff stored = StoredDiff.of(sidecar, sidecar.toDiff(mergeable));
    try (var _ = changeLock.acquire()) {
      Optional<StoredDiff> known = diffs.find(stored);
      if (known.isPresent()
          && offerClassifier.compare(known.get(), sidecar).orElse(null)
              instanceof DiffOfferVerdict.AlreadyStored) return known.get();
      requireFree(stored);
      // In a gap, a sidecar with neither its wdiff nor its draft would look like lost data.
      if (diffs.hasGapAt(sidecar.endCut())) directory.sync();
      diffTracker.begin(stored);
      directory.writeAtomically(sidecar.fileName(), sidecar.encodeFile());
      draft.rename(stored.diff().fileName());
      directory.sync();
      diffTracker.complete(stored);
      diffs.add(List.of(stored));
      onStoredLoose(stored);
      return stored;
    }
  }

  private void onStoredLoose(StoredDiff stored) {
    bundles.drop(stored);
    if (BundlePlan.isEligible(stored)) bundler.onLooseDiffs(1, stored.fromGid());
  }

  /** Like {@link #createDraft}, for many small diffs. */
  public BundleDraft createBundleDraft(BundlePlan plan, ByteBuffer memory) throws IOException {
    return bundles.createDraft(directory, plan.members(), memory);
  }

  /**
   * Commits all diffs of the plan at once. They are durable when this returns true.
   *
   * @return false if some of their gids or names are in use; then nothing is stored
   */
  public boolean commitBundle(BundleDraft draft, BundlePlan plan) throws IOException {
    draft.finish();
    try (var _ = changeLock.acquire()) {
      for (StoredDiff stored : plan.diffs()) {
        if (diffs.hasGids(stored.diff()) || isPendingDelete(stored.diff())) return false;
        for (String name : stored.fileNames()) if (directory.exists(name)) return false;
      }
      bundles.publish(plan.diffs().getFirst().session().number(), draft);
      plan.diffs().forEach(unreadable::untrack);
      diffs.add(plan.diffs());
      return true;
    }
  }

  /** Two diffs with the same gids would have the same name. */
  private void requireFree(StoredDiff stored) throws IOException {
    if (diffs.hasGids(stored.diff()))
      throw new IOException(
          "another diff already has gids %s: cannot store %s"
              .formatted(stored.diff().formatGids(), stored));
    if (isPendingDelete(stored.diff()))
      throw new IOException("%s is being deleted but still has readers".formatted(stored));
    unreadable.quarantineConflicts(stored);
  }

  // ---- keeping

  /**
   * Sets whether the state at this gid survives merges. The setting is durable when this returns.
   *
   * @return false if no diff begins at this gid
   */
  public boolean setMergeProtected(long gid, boolean kept) throws IOException {
    try (var _ = changeLock.acquire()) {
      DiffList here = all().touchingGidRange(gid, gid).filter(diff -> diff.fromGid() == gid);
      rename(here.stream().filter(diff -> diff.diff().mergeable() == kept).toList());
      bundles.saveEdits(bundle -> bundle.hasRenames() && bundle.name().covers(gid, gid + 1));
      if (!here.isEmpty()) directory.sync();
      return !here.isEmpty();
    }
  }

  /** Allows the states at these gids to be merged away, even if they are marked as kept. */
  public void allowMerging(LongPredicate gids) throws IOException {
    for (DiffListSpan span : all().spans())
      try (var _ = changeLock.acquire()) {
        rename(
            diffs.currentDiffs(span).stream()
                .filter(diff -> !diff.diff().mergeable() && gids.test(diff.fromGid()))
                .toList());
      }
    directory.sync();
    tryCompactBundles();
  }

  /** Toggles each diff between mergeable and kept. */
  private void rename(List<StoredDiff> which) throws IOException {
    List<StoredDiff> renamed = new ArrayList<>();
    try {
      for (StoredDiff diff : which) {
        StoredDiff next = diff.with(!diff.diff().mergeable());
        try (var _ = pinLock.acquire()) {
          if (files.isLoose(diff)) {
            directory.rename(diff.diff().fileName(), next.diff().fileName());
            bundles.drop(diff); // Only a failed deletion leaves both copies.
          } else bundles.toggleMergeable(diff);
        }
        renamed.add(next);
      }
    } finally {
      if (!renamed.isEmpty()) diffs.replace(renamed, renamed);
    }
  }

  /**
   * Replaces a damaged file with a draft that holds the correct data. The draft is made durable
   * before it is renamed. A bundled diff becomes loose.
   */
  public void replaceDamagedFile(StoredDiff stored, DiffDraft draft) throws IOException {
    draft.finishAndFlush();
    try (var _ = changeLock.acquire()) {
      StoredDiff now = diffs.find(stored).orElseThrow(() -> new IOException(stored + " is gone"));
      if (!files.isLoose(now))
        directory.writeAtomically(now.sidecarName(), readSidecar(now).encodeFile());
      draft.rename(now.diff().fileName());
      directory.sync();
      onStoredLoose(now);
    }
  }

  /**
   * Removes an unreadable diff from the set but keeps its files. Another server can fill the
   * resulting gap in the chain.
   */
  public void excludeUnreadable(StoredDiff stored, String reason) {
    try (var _ = changeLock.acquire()) {
      Optional<StoredDiff> now = diffs.find(stored);
      if (now.isEmpty()) return;
      unlist(List.of(now.get()), List.of());
      unreadable.recordDamaged(now.get().diff().fileName(), now.get().diff(), reason);
    }
  }

  // ---- removing

  /**
   * Deletes the diffs that end at or before this gid: their data is in a base image, and no other
   * image needs them. Their cuts are recorded first.
   *
   * @param successor describes that base image, for the server log
   */
  public int deleteUpTo(long gid, String successor) throws IOException {
    try (var _ = changeLock.acquire()) {
      DiffList gone =
          all()
              .endingBetween(-1, gid)
              .filterSpansByFirstDiff(stored -> stored.diff().to().end() <= gid);
      applied.record(gone);
      remove(gone, successor);
      if (!gone.isEmpty()) tryCompactBundles();
      unreadable.untrackUpTo(gid);
      lostBundles.untrackUpTo(gid);
      return gone.size();
    }
  }

  /**
   * Replaces these diffs with a draft that contains their merged data. The draft is stored before
   * any diff is deleted.
   *
   * @throws IOException if a point between the diffs has been protected in the meantime
   */
  public void replaceWithMerged(List<StoredDiff> parts, DiffDraft draft, DiffSidecar sidecar)
      throws IOException {
    try (var _ = changeLock.acquire()) {
      for (StoredDiff part : parts.subList(1, parts.size()))
        if (!isMergeable(part))
          throw new IOException(
              "gid %d has since been marked to be kept".formatted(part.begin().gid()));
      StoredDiff merged = commitDraft(draft, sidecar, isMergeable(parts.getFirst()));
      remove(DiffList.of(parts), merged.toString());
    }
  }

  private boolean isMergeable(StoredDiff stored) {
    return diffs.find(stored).orElse(stored).diff().mergeable();
  }

  /**
   * Deletes diffs that lead only to unwanted points.
   *
   * @param reason the reason, for the server log
   */
  public void deleteDiffs(DiffList gone, String reason) throws IOException {
    try (var _ = changeLock.acquire()) {
      remove(gone, reason);
      tryCompactBundles();
    }
  }

  private void remove(DiffList gone, String successor) throws IOException {
    if (gone.isEmpty()) return;
    LOG.info(
        "{}: removing {} diffs from gid {} to {}, replaced by {}",
        directory.description(),
        gone.size(),
        gone.getFirst().fromGid(),
        gone.getLast().toGid(),
        successor);
    for (DiffListSpan span : gone.spans()) {
      List<StoredDiff> now = diffs.currentDiffs(span);
      List<StoredDiff> unread;
      try (var _ = pinLock.acquire()) {
        unlist(now, List.of());
        unread = pins.markRemoved(now);
      }
      delete(unread, stored -> List.of(stored.diff()));
    }
  }

  /**
   * Deletes loose files and empty bundles. Other bundles are rewritten later, unless space is
   * short, because a merge removes their members a few at a time.
   *
   * @param names returns the names that a wdiff may have
   */
  private void delete(List<StoredDiff> gone, Function<StoredDiff, List<Diff>> names)
      throws IOException {
    if (gone.isEmpty()) return;
    gone.forEach(bundles::drop);
    files.deleteLoose(gone, names);
    if (bundles.all().isEmpty()) return;
    bundles.saveEdits(Bundle::isEmpty);
    if (!hasSpaceForCacheFile(directory, 0)) tryCompactBundles();
  }

  // ---- reading

  /** Protects the files of some diffs from deletion until the pin is closed. */
  public final class Pin implements Closeable {
    private final DiffPinTracker.PinnedChain pinnedChain;

    private Pin(DiffPinTracker.PinnedChain pinnedChain) {
      this.pinnedChain = pinnedChain;
    }

    /** Opens a diff for reading, even if it was renamed after being pinned. */
    public BlockDevice openDiff(StoredDiff stored) throws IOException {
      try {
        return files.openWdiff(stored.diff().fileName());
      } catch (NoSuchFileException e) {
        try (var _ = pinLock.acquire()) {
          for (Diff diff : nameVariants(stored))
            try {
              return files.openWdiff(diff.fileName());
            } catch (NoSuchFileException other) {
              e.addSuppressed(other);
            }
        }
        throw new DamagedDiffException(stored, e);
      }
    }

    private static List<Diff> nameVariants(StoredDiff stored) {
      return List.of(stored.diff().withMergeable(true), stored.diff().withMergeable(false));
    }

    public DiffSidecar readSidecar(StoredDiff stored) throws IOException {
      return DiffStore.this.readSidecar(stored);
    }

    /** Directory for a reader's temporary files. Leftovers are deleted after a restart. */
    Directory scratchDirectory() {
      return directory;
    }

    String scratchName(String what) {
      return temporaryName(what);
    }

    ExtentIndexStore indexes() {
      return indexes;
    }

    @Override
    public void close() throws IOException {
      DiffList unread;
      try (var _ = pinLock.acquire()) {
        unread = pins.release(pinnedChain);
      }
      for (DiffListSpan span : unread.spans()) delete(span, Pin::nameVariants);
    }
  }

  /** Empty if the chain has changed so that one of these diffs no longer exists. */
  public Optional<Pin> pin(List<StoredDiff> wanted) {
    DiffList chain = DiffList.of(wanted);
    try (var _ = pinLock.acquire()) {
      return diffs.containsAll(chain) ? Optional.of(new Pin(pins.add(chain))) : Optional.empty();
    }
  }
}
