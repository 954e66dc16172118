package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.platform.Directory;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Determines which diffs a directory contains. File names are authoritative: a stored segment is
 * used only if the names match its diffs exactly. For all other diffs, the sidecars are read, so a
 * missing, damaged or outdated index only costs time.
 *
 * <p>A crash cannot leave a wdiff without a sidecar, because the sidecar is written first and
 * deleted last. A wdiff without a sidecar therefore counts as damaged, and is kept for analysis.
 *
 * <p>A crash can leave a sidecar without its wdiff, if the diff was being received or deleted. Such
 * a sidecar means that data was lost, unless a draft exists or the cuts were merged into another
 * diff or applied. The exception is the last diff from a log, whose sender detects the loss.
 */
final class DiffSetLoader {
  static final String TEMPORARY = ".tmp";

  /** File suffix for an incomplete hash backup that a later attempt can resume. */
  private static final String DRAFT = ".draft";

  private static final Logger LOG = LoggerFactory.getLogger(DiffSetLoader.class);

  private final DiffFiles files;
  private final Directory directory;
  private final DiffSet diffs;
  private final UnreadableDiffTracker unreadable;
  private final OfferedDiffClassifier matcher;
  private final List<StoredDiff> found = new ArrayList<>();
  private final Set<Long> draftSizes = new HashSet<>();

  /** Sidecars whose wdiff is missing. */
  private final List<String> orphans = new ArrayList<>();

  DiffSetLoader(
      DiffFiles files,
      DiffSet diffs,
      UnreadableDiffTracker unreadable,
      OfferedDiffClassifier matcher) {
    this.files = files;
    this.directory = files.directory();
    this.diffs = diffs;
    this.unreadable = unreadable;
    this.matcher = matcher;
  }

  /** Populates an empty set at startup, and deletes temporary files left by earlier processes. */
  void loadAll(List<DiffListSegment> stored) throws IOException {

    DiffFileNameScanner.SegmentMatcher segmentMatcher =
        new DiffFileNameScanner.SegmentMatcher(stored);
    DiffFileNameScanner.NameBatch first = new DiffFileNameScanner.NameBatch();
    List<String> drafts = new ArrayList<>();
    files.scan(text -> {
      if (text.endsWith(TEMPORARY) || text.endsWith(DRAFT)) drafts.add(text);
      DiffFileNameScanner.ParsedName.parse(text)
          .filter(name -> !segmentMatcher.add(name))
          .ifPresent(first::add);
    });
    for (String name : drafts) {
      draftSizes.add(directory.sizeBytes(name));
      if (name.endsWith(TEMPORARY)) directory.delete(name);
    }
    List<DiffListSegment> matching = segmentMatcher.matchingSegments();
    diffs.initialize(matching);
    DiffFileNameScanner.SegmentMatcher known = new DiffFileNameScanner.SegmentMatcher(matching);
    Predicate<DiffFileNameScanner.ParsedName> isNew = name -> !known.covers(name);
    read(
        matching.size() == segmentMatcher.size()
            ? first
            : list(new DiffFileNameScanner.NameBatch(), isNew),
        isNew);
    for (String name : orphans) checkOrphan(name);
  }

  private DiffFileNameScanner.NameBatch list(
      DiffFileNameScanner.NameBatch nameBatch, Predicate<DiffFileNameScanner.ParsedName> which)
      throws IOException {
    files.scan(text -> {
      DiffFileNameScanner.ParsedName.parse(text).filter(which).ifPresent(nameBatch::add);
    });
    return nameBatch;
  }

  private void read(
      DiffFileNameScanner.NameBatch first, Predicate<DiffFileNameScanner.ParsedName> which)
      throws IOException {
    for (DiffFileNameScanner.NameBatch nameBatch = first;
        ;
        nameBatch = list(nameBatch.next().get(), which)) {
      if (nameBatch.size() > DiffListSegment.DIFFS_MAX)
        LOG.info("{}: indexing {} files", directory.description(), nameBatch.size());
      nameBatch.forEach(this::read);
      nameBatch.clear();
      if (nameBatch.next().isEmpty()) break;
    }
    diffs.add(found);
  }

  /** Reads a group of files whose diffs all cover the same gid range. */
  private void read(List<String> names) throws IOException {
    Set<String> seen = new HashSet<>();
    for (String name : names) {
      Optional<Diff> diff = Diff.parseFileName(name);
      if (diff.isEmpty()) continue;
      Optional<String> gids = Optional.of(diff.get().formatGids());
      List<String> sidecars =
          names.stream()
              .filter(other -> DiffSidecar.parseGidsFromFileName(other).equals(gids))
              .toList();
      if (!seen.add(gids.get()))
        unreadable.recordDamaged(name, diff.get(), "another wdiff has the same gids");
      else if (sidecars.isEmpty()) unreadable.recordDamaged(name, diff.get(), "it has no sidecar");
      else if (sidecars.size() > 1)
        unreadable.recordDamaged(name, diff.get(), "it has several sidecars");
      else unreadable.read(name, sidecars.getFirst()).ifPresent(found::add);
    }
    for (String name : names)
      if (DiffSidecar.parseGidsFromFileName(name).filter(gids -> !seen.contains(gids)).isPresent())
        orphans.add(name);
    if (found.size() < DiffListSegment.DIFFS_MAX) return;
    diffs.add(found);
    found.clear();
  }

  private Optional<DiffSidecar> sidecar(String name) {
    try {
      return Optional.of(DiffSidecar.decodeFile(name, directory.read(name)));
    } catch (IOException e) {
      LOG.warn("{}: {}", directory.description(), e.getMessage());
      return Optional.empty();
    }
  }

  private void checkOrphan(String name) throws IOException {
    Optional<DiffSidecar> sidecar = sidecar(name);
    boolean isLost =
        sidecar.isPresent()
            && (sidecar.get().compared() || diffs.hasGapAt(sidecar.get().endCut()))
            && !draftSizes.contains(sidecar.get().fileBytes())
            && !matcher.isEndAlreadyStored(sidecar.get());
    if (isLost) unreadable.recordDamaged(name, sidecar.get().toDiff(true), "its data is missing");
    else deleteOrphan(name);
  }

  private void deleteOrphan(String name) throws IOException {
    directory.delete(name);
    LOG.info("{}: removed {}, which has no matching wdiff", directory.description(), name);
  }

  /** Replaces an unreadable segment that cannot be rebuilt, keeping its surviving diffs. */
  void reload(DiffListSegment segment, Predicate<Diff> isPendingDelete) throws IOException {
    int session = segment.first().session().number();
    DiffFileNameScanner.NameBatch names =
        list(
            new DiffFileNameScanner.NameBatch(),
            name -> segment.coversGids(name.fromGid(), name.toGid()));
    diffs.drop(segment);
    names.forEach(duplicates -> {
      for (String name : duplicates)
        Diff.parseFileName(name)
            .filter(diff -> !isPendingDelete.test(diff) && !diffs.hasGids(diff))
            .flatMap(diff -> unreadable.read(name, DiffSidecar.fileNameOf(session, diff)))
            .ifPresent(found::add);
    });
    diffs.add(found);
  }
}
