package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.diff.DiffDraft;
import io.backstay.model.Session;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.DiskFacts;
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
 * walb-tools can read, with a {@link DiffSidecar} next to it (rule X3).
 *
 * <p><b>Order.</b> The data is made durable first, then the sidecar, and then the wdiff gets its
 * final name. The directory fsync that follows is the commit, and only then is the diff
 * acknowledged. On deletion, the wdiff is removed first, then the sidecar. The directory listing is
 * therefore the only record needed.
 *
 * <p><b>Index.</b> The subdirectory {@code index} contains the list of diffs ({@link SegmentFiles})
 * and merged tables of their extents ({@link ExtentIndexes}), so that memory does not grow with the
 * history (rules G1 and G2). This subdirectory is derived from the other files, and may be deleted
 * at any time.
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
  private final UnreadableDiffs leftOut;
  private final AppliedCuts applied;
  private final SegmentFiles segments;
  private final ExtentIndexes indexes;
  private final DiffSet diffs;

  private final Unfinished unfinished;
  private final AtomicLong drafts = new AtomicLong();
  private final AtomicLong removals = new AtomicLong();
  private final Guard changing = new Guard();
  private final Guard pinning = new Guard();
  private final DiffPins pins = new DiffPins();
  private final Recognition recognition;

  private DiffStore(Directory directory, Optional<Directory> cache, ChainMemory memory)
      throws IOException {
    Directory index = LateDirectory.of(cache.orElse(directory), INDEX);
    Directory scratch = cache.isPresent() ? index : directory;
    this.directory = directory;
    this.leftOut = new UnreadableDiffs(directory);
    this.applied = new AppliedCuts(directory, memory);
    this.segments = new SegmentFiles(directory, index, memory);
    this.indexes = new ExtentIndexes(index, scratch, this::temporary, memory);
    this.diffs = new DiffSet(segments::of);
    this.recognition = new Recognition(directory, diffs, applied, memory, this::isIntact);
    this.unfinished = new Unfinished(directory);
  }

  /** Opens a store that has its index next to the diffs, and does not share its memory. */
  public static DiffStore open(Directory volume) throws IOException {
    return open(volume, Optional.empty(), new ChainMemory());
  }

  /**
   * Opens the diffs of the volume, and completes any changes that were interrupted before a
   * restart. This lists the directory, and reads the sidecars that the index does not cover.
   *
   * @param cache where to keep the index; empty to keep it next to the diffs
   */
  public static DiffStore open(Directory volume, Optional<Directory> cache, ChainMemory memory)
      throws IOException {
    Directory directory = LateDirectory.of(volume, DIRECTORY);
    volume.sync();
    DiffStore store = new DiffStore(directory, cache, memory);
    try {
      store.indexes.deleteDrafts();
      store.listing().readAll(store.segments.found());
      store.removeMergedParts();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    return store;
  }

  /** Whether {@link #open} may take long, because the directory has many files. */
  public static boolean isLarge(Directory volume) throws IOException {
    class Enough extends IOException {}
    AtomicLong names = new AtomicLong();
    try {
      LateDirectory.of(volume, DIRECTORY)
          .scan(_ -> {
            if (names.incrementAndGet() > FEW_NAMES) throw new Enough();
          });
      return false;
    } catch (Enough e) {
      return true;
    }
  }

  private DiffListing listing() {
    return new DiffListing(directory, diffs, leftOut, recognition);
  }

  /** Deletes leftover diffs that a completed merge has already replaced. */
  private void removeMergedParts() throws IOException {
    for (Span span : diffs.all().overlapping().spans())
      for (KeptDiff merged : span) {
        if (merged.cuts() < 2) continue;
        Diffs within = diffs.all().within(merged.fromGid(), merged.toGid());
        if (within.size() < 2 || !isIntact(merged)) continue;
        for (Span candidates : within.spans()) {
          List<KeptDiff> parts = new ArrayList<>();
          for (KeptDiff part : candidates) if (recognition.replaces(merged, part)) parts.add(part);
          remove(Diffs.of(parts), merged.toString());
        }
      }
  }

  // ---- queries

  /** All diffs, sorted by session and gids. Later changes do not affect the list. */
  public Diffs all() {
    return diffs.all();
  }

  /** The diffs of one log session, sorted by gids. */
  public Diffs of(Session session) {
    return all()
        .where(kept ->
            kept.session().number() == session.number()
                && kept.session().uuid().equals(session.uuid()));
  }

  /** Increases whenever the set of diffs changes. */
  public long version() {
    return diffs.version();
  }

  /** Stored diffs that are temporarily or permanently unusable. */
  public List<LeftOutDiff> damage() {
    return leftOut.all();
  }

  /** Whether {@link #readAgain} is worthwhile: a diff in {@link #damage} may become readable. */
  public boolean hasUnread() {
    return leftOut.isUnread();
  }

  /** A gid greater than all gids of the stored diffs. */
  public long nextGid() {
    return all().lasts().mapToLong(kept -> kept.diff().to().end() + 1).max().orElse(0);
  }

  // ---- checking

  /**
   * Excludes diffs whose files have disappeared; points that need them cannot be restored. Lists
   * the directory without blocking changes.
   */
  public void leaveOutMissing() throws IOException {
    List<Segment> listed = diffs.segments();
    DiffNames.Tally tally = new DiffNames.Tally(listed);
    directory.scan(name -> {
      DiffNames.Name.of(name).ifPresent(tally::add);
    });
    Set<Segment> matching = Set.copyOf(tally.matching());
    listed.removeIf(segment -> matching.contains(segment) && !segment.hasFailed());
    for (Segment segment : listed)
      try (var _ = changing.hold()) {
        if (!isReadable(segment)) continue;
        List<KeptDiff> missing = new ArrayList<>();
        for (KeptDiff kept : diffs.current(segment.whole()))
          if (!directory.has(kept.diff().fileName()) || !directory.has(kept.sidecarName()))
            missing.add(kept);
        if (!missing.isEmpty()) unlist(missing, List.of());
        missing.forEach(leftOut::missing);
      }
  }

  /** A segment that cannot be read is replaced with its surviving diffs. */
  private boolean isReadable(Segment segment) throws IOException {
    if (segment.isReadable()) return true;
    try (var _ = changing.hold();
        var _ = pinning.hold()) {
      if (diffs.segments().contains(segment)) listing().readAgain(segment, pins::isDoomed);
      return false;
    }
  }

  /** Checks the listed diffs against their sidecars and wdiff sizes, and corrects the list. */
  public void audit(Span span) throws IOException {
    if (isReadable(span.segment())) for (KeptDiff kept : span) isIntact(kept);
  }

  /** Whether the files agree with the list. If they do not, the list is corrected. */
  private boolean isIntact(KeptDiff kept) throws IOException {
    if (agrees(kept)) return true;
    try (var _ = changing.hold()) {
      Optional<KeptDiff> now = diffs.find(kept);
      if (now.isEmpty() || agrees(now.get())) return now.isPresent();
      Optional<KeptDiff> read = leftOut.read(now.get().diff().fileName(), kept.sidecarName());
      unlist(List.of(now.get()), read.stream().toList());
      return false;
    }
  }

  private boolean agrees(KeptDiff kept) throws IOException {
    try {
      return kept.sidecar(directory).fileBytes() == directory.sizeBytes(kept.diff().fileName());
    } catch (DamagedDiffException | NoSuchFileException e) {
      return false;
    }
  }

  /** Changes the set without modifying any file. */
  private void unlist(List<KeptDiff> removed, List<KeptDiff> added) {
    try (var _ = pinning.hold()) {
      diffs.change(removed, added);
      removals.incrementAndGet();
    }
  }

  /** Adds the diffs that have become readable. Returns whether any unreadable diffs remain. */
  public boolean readAgain() throws IOException {
    try (var _ = changing.hold()) {
      List<KeptDiff> found = leftOut.readAgain();
      if (found.isEmpty()) return leftOut.isUnread();
      diffs.add(found);
      removeMergedParts();
      return leftOut.isUnread();
    }
  }

  // ---- the index

  /** Whether the history is long or large enough to have an index. */
  public boolean hasIndex() {
    return all().size() >= Segment.STORED_DIFFS_MIN || indexes.isUsed(all());
  }

  /** Whether a cache file fits. Unlike {@link Directory#requireRoom}, this deletes nothing. */
  static boolean hasRoom(Directory directory, long bytes) throws IOException {
    return directory.usableBytes() - bytes > DiskFacts.freeBytesMin(directory.totalBytes());
  }

  /** Increases whenever diffs leave the set, which may make indexes obsolete. */
  public long removals() {
    return removals.get();
  }

  /**
   * Builds the next missing index needed to read the last point of this chain.
   *
   * @return false if no index is missing, or if there is no space for it
   */
  public boolean buildIndex(Diffs chain) throws IOException {
    Optional<Diffs> missing = indexes.nextMissing(chain);
    Optional<Pin> pinned = missing.flatMap(this::pin);
    if (pinned.isEmpty()) return false;
    try (Pin pin = pinned.get()) {
      return indexes.build(pin, missing.get());
    }
  }

  /** Deletes the indexes that none of these chains can use. */
  public void deleteIndexesExcept(List<Diffs> chains) throws IOException {
    indexes.deleteExcept(chains);
  }

  /** Deletes the segment files that were already obsolete at the previous call. */
  public void sweep() throws IOException {
    segments.sweep(() -> {
      try (var _ = changing.hold();
          var _ = pinning.hold()) {
        return Stream.concat(all().spans().stream(), pins.spans())
            .flatMap(span -> span.segment().file().stream())
            .collect(Collectors.toSet());
      }
    });
  }

  // ---- sidecars

  /**
   * @throws DamagedDiffException if the sidecar is missing or damaged
   */
  public DiffSidecar sidecar(KeptDiff kept) throws IOException {
    return kept.sidecar(directory);
  }

  /**
   * Compares the two copies in a diff's sidecar. If one is damaged, rewrites the file and returns
   * true.
   */
  public boolean mendSidecar(KeptDiff kept) throws IOException {
    byte[] bytes = directory.read(kept.sidecarName());
    int half = bytes.length / 2;
    if (Arrays.equals(bytes, 0, half, bytes, half, bytes.length)) return false;
    try (var _ = changing.hold()) {
      if (diffs.find(kept).isEmpty()) return false;
      LOG.warn("{}: rewriting {}, which is damaged", directory.description(), kept.sidecarName());
      directory.publish(kept.sidecarName(), sidecar(kept).encodeTwice());
      return true;
    }
  }

  /** Recognises diffs and cuts that are already stored. */
  public Recognition recognition() {
    return recognition;
  }

  // ---- adding

  /**
   * Creates a file for the data of a new wdiff.
   *
   * @param memory must be aligned, and its size must be a multiple of 4096 bytes. The caller owns
   *     the buffer and must keep it until the draft is committed or closed
   */
  public DiffDraft draft(ByteBuffer memory) throws IOException {
    return new DiffDraft(directory, temporary("draft"), memory);
  }

  /** Like {@link #draft}, but for a diff that replaces others. Works even on a full disk. */
  public DiffDraft draftOfMerge(ByteBuffer memory) throws IOException {
    return new DiffDraft(directory.relief(), temporary("merge"), memory);
  }

  private String temporary(String what) {
    return "%s-%d%s".formatted(what, drafts.incrementAndGet(), DiffListing.TEMPORARY);
  }

  /**
   * Commits the draft as a diff of the volume. The diff is durable when this returns. If the same
   * diff has arrived in the meantime, the draft is not used.
   *
   * @param mergeable whether a merge may remove the point at which the diff starts
   * @throws IOException on an IO error, or if the diff's gids already belong to a different part of
   *     the log
   */
  public KeptDiff commit(DiffDraft draft, DiffSidecar sidecar, boolean mergeable)
      throws IOException {
    if (draft.sizeBytes() != sidecar.fileBytes())
      throw new IOException(
          "received a wdiff of %d bytes for %s, but its sidecar says %d"
              .formatted(draft.sizeBytes(), sidecar.diff(mergeable), sidecar.fileBytes()));
    draft.sync();
    KeptDiff kept = KeptDiff.of(sidecar, sidecar.diff(mergeable));
    try (var _ = changing.hold()) {
      Optional<KeptDiff> known = diffs.find(kept);
      if (known.isPresent()
          && recognition.compare(known.get(), sidecar).orElse(null) instanceof DiffPresence.Had)
        return known.get();
      requireFree(kept);
      directory.publish(sidecar.fileName(), sidecar.encodeTwice());
      draft.rename(kept.diff().fileName());
      directory.sync();
      unfinished.done(kept);
      diffs.add(List.of(kept));
      return kept;
    }
  }

  /** Two diffs with the same gids would have the same name. */
  private void requireFree(KeptDiff kept) throws IOException {
    if (diffs.hasGids(kept.diff()))
      throw new IOException(
          "another diff already has gids %s: cannot store %s".formatted(kept.diff().gids(), kept));
    try (var _ = pinning.hold()) {
      if (pins.isDoomed(kept.diff()))
        throw new IOException("%s is being deleted but still has readers".formatted(kept));
    }
    leftOut.makeRoom(kept);
    unfinished.begin(kept);
  }

  // ---- keeping

  /**
   * Sets whether the state at this gid survives merges. The setting is durable when this returns.
   *
   * @return false if no diff begins at this gid
   */
  public boolean keep(long gid, boolean kept) throws IOException {
    try (var _ = changing.hold()) {
      Diffs here = all().touching(gid, gid).filter(one -> one.fromGid() == gid);
      rename(here.stream().filter(one -> one.diff().mergeable() == kept).toList());
      if (!here.isEmpty()) directory.sync();
      return !here.isEmpty();
    }
  }

  /** Allows the states at these gids to be merged away, even if they are marked as kept. */
  public void allowMerging(LongPredicate gids) throws IOException {
    for (Span span : all().spans())
      try (var _ = changing.hold()) {
        rename(
            diffs.current(span).stream()
                .filter(one -> !one.diff().mergeable() && gids.test(one.fromGid()))
                .toList());
      }
    directory.sync();
  }

  /** Toggles each diff between mergeable and kept. */
  private void rename(List<KeptDiff> which) throws IOException {
    List<KeptDiff> renamed = new ArrayList<>();
    try {
      for (KeptDiff one : which) {
        KeptDiff next = one.with(!one.diff().mergeable());
        try (var _ = pinning.hold()) {
          directory.rename(one.diff().fileName(), next.diff().fileName());
        }
        renamed.add(next);
      }
    } finally {
      if (!renamed.isEmpty()) diffs.change(renamed, renamed);
    }
  }

  /**
   * Replaces a damaged file with a draft that holds the correct data. The draft is made durable
   * before it is renamed (rule P19).
   */
  public void heal(KeptDiff kept, DiffDraft draft) throws IOException {
    draft.sync();
    try (var _ = changing.hold()) {
      Optional<KeptDiff> now = diffs.find(kept);
      draft.rename(now.orElseThrow(() -> new IOException(kept + " is gone")).diff().fileName());
      directory.sync();
    }
  }

  /**
   * Removes an unreadable diff from the set but keeps its files. Another server can fill the
   * resulting gap in the chain.
   */
  public void leaveOut(KeptDiff kept, String why) {
    try (var _ = changing.hold()) {
      Optional<KeptDiff> now = diffs.find(kept);
      if (now.isEmpty()) return;
      unlist(List.of(now.get()), List.of());
      leftOut.damaged(now.get().diff().fileName(), now.get().diff(), why);
    }
  }

  // ---- removing

  /**
   * Deletes the diffs that end at or before this gid: their data is in a base image, and no other
   * image needs them. Their cuts are recorded first.
   *
   * @param successor describes that base image, for the server log
   */
  public int forgetUpTo(long gid, String successor) throws IOException {
    try (var _ = changing.hold()) {
      Diffs gone = all().ending(-1, gid).where(kept -> kept.diff().to().end() <= gid);
      applied.record(gone);
      remove(gone, successor);
      leftOut.forgetUpTo(gid);
      return gone.size();
    }
  }

  /**
   * Replaces these diffs with a draft that contains their merged data. The draft is stored before
   * any diff is deleted.
   *
   * @throws IOException if a point between the diffs has been protected in the meantime
   */
  public void replace(List<KeptDiff> parts, DiffDraft draft, DiffSidecar sidecar)
      throws IOException {
    try (var _ = changing.hold()) {
      for (KeptDiff part : parts.subList(1, parts.size()))
        if (!isMergeable(part))
          throw new IOException(
              "gid %d has since been marked to be kept".formatted(part.begin().gid()));
      KeptDiff merged = commit(draft, sidecar, isMergeable(parts.getFirst()));
      remove(Diffs.of(parts), merged.toString());
    }
  }

  private boolean isMergeable(KeptDiff kept) {
    return diffs.find(kept).orElse(kept).diff().mergeable();
  }

  /**
   * Deletes diffs that lead only to unwanted points.
   *
   * @param why the reason, for the server log
   */
  public void forget(Diffs gone, String why) throws IOException {
    try (var _ = changing.hold()) {
      remove(gone, why);
    }
  }

  private void remove(Diffs gone, String successor) throws IOException {
    if (gone.isEmpty()) return;
    LOG.info(
        "{}: removing {} diffs from gid {} to {}, replaced by {}",
        directory.description(),
        gone.size(),
        gone.getFirst().fromGid(),
        gone.getLast().toGid(),
        successor);
    for (Span span : gone.spans()) {
      List<KeptDiff> now = diffs.current(span);
      List<KeptDiff> unread;
      try (var _ = pinning.hold()) {
        unlist(now, List.of());
        unread = pins.remove(now);
      }
      delete(unread, kept -> List.of(kept.diff()));
    }
  }

  /**
   * Durably deletes all wdiffs and then their sidecars, so that a crash never leaves a wdiff
   * without its sidecar.
   *
   * @param names returns the names that a wdiff may have
   */
  private void delete(List<KeptDiff> gone, Function<KeptDiff, List<Diff>> names)
      throws IOException {
    if (gone.isEmpty()) return;
    for (KeptDiff kept : gone)
      for (Diff diff : names.apply(kept)) directory.delete(diff.fileName());
    directory.sync();
    for (KeptDiff kept : gone) directory.delete(kept.sidecarName());
  }

  // ---- reading

  /** Protects the files of some diffs from deletion until the pin is closed. */
  public final class Pin implements Closeable {
    private final DiffPins.Reader reader;

    private Pin(DiffPins.Reader reader) {
      this.reader = reader;
    }

    /** Opens a diff for reading, even if it was renamed after being pinned. */
    public BlockDevice open(KeptDiff kept) throws IOException {
      try {
        return directory.openDevice(kept.diff().fileName());
      } catch (NoSuchFileException e) {
        try (var _ = pinning.hold()) {
          for (Diff diff : eitherName(kept))
            if (directory.has(diff.fileName())) return directory.openDevice(diff.fileName());
        }
        throw new DamagedDiffException(kept, e);
      }
    }

    private static List<Diff> eitherName(KeptDiff kept) {
      return List.of(kept.diff().with(true), kept.diff().with(false));
    }

    public DiffSidecar sidecar(KeptDiff kept) throws IOException {
      return DiffStore.this.sidecar(kept);
    }

    /** Directory for a reader's temporary files. Leftovers are deleted after a restart. */
    Directory scratch() {
      return directory;
    }

    String scratchName(String what) {
      return temporary(what);
    }

    ExtentIndexes indexes() {
      return indexes;
    }

    @Override
    public void close() throws IOException {
      Diffs unread;
      try (var _ = pinning.hold()) {
        unread = pins.release(reader);
      }
      for (Span span : unread.spans()) delete(span, Pin::eitherName);
    }
  }

  /** Empty if the chain has changed so that one of these diffs no longer exists. */
  public Optional<Pin> pin(List<KeptDiff> wanted) {
    Diffs chain = Diffs.of(wanted);
    try (var _ = pinning.hold()) {
      return diffs.hasAll(chain) ? Optional.of(new Pin(pins.add(chain))) : Optional.empty();
    }
  }
}
