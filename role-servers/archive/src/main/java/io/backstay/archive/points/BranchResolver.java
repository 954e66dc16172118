package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffListSpan;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.chain.Snap;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Determines how the history continues after an image. The diff of a hash backup connects a clean
 * state of one log to a later log, or skips a gap within a log. Any later points in the earlier log
 * form a separate branch.
 */
public final class BranchResolver {
  private final ImageRecord image;
  private final DiffList all;

  /** Hash backup diffs that are not yet in a branch. */
  private final Set<StoredDiff> hashBackups;

  private final List<DiffList> found = new ArrayList<>();

  private BranchResolver(ImageRecord image, DiffList all) {
    this.image = image;
    this.all = all;
    this.hashBackups = new LinkedHashSet<>(all.comparedDiffs());
  }

  /** The diffs of each branch, oldest first. */
  public static List<DiffList> ofLogged(
      ArchiveVolumeMetadata volume, ImageRecord image, DiffList all) {
    return volume.isLogged() ? ofLogged(image, all) : ofPlain(image, all);
  }

  /**
   * The branches of a plain volume, where each diff leads from exactly one point to another. There
   * is usually one branch, but after a forced change of the primary archive, both archives may have
   * continued from the same point.
   */
  public static List<DiffList> ofPlain(ImageRecord image, DiffList all) {
    Map<Snap, List<DiffListSpan>> next =
        betweenJunctions(image, all).stream()
            .sorted(Comparator.comparingLong(span -> span.getFirst().toGid()))
            .collect(Collectors.groupingBy(span -> span.getFirst().diff().from()));
    // Several diffs may lead to the same point; add that point only once.
    Set<Snap> reached = new HashSet<>();
    List<DiffList> branches = new ArrayList<>();
    Deque<List<DiffListSpan>> unfinished = new ArrayDeque<>(List.of(List.of()));
    while (!unfinished.isEmpty()) {
      List<DiffListSpan> branch = new ArrayList<>(unfinished.pop());
      while (true) {
        Snap end = branch.isEmpty() ? image.base().snap() : branch.getLast().getLast().diff().to();
        List<DiffListSpan> following =
            next.getOrDefault(end, List.of()).stream()
                .filter(span -> reached.add(span.getLast().diff().to()))
                .toList();
        if (following.isEmpty()) break;
        for (DiffListSpan other : following.subList(0, following.size() - 1))
          unfinished.push(Stream.concat(branch.stream(), Stream.of(other)).toList());
        branch.add(following.getLast());
      }
      branches.add(DiffList.ofSpans(branch));
    }
    return branches;
  }

  /** The diffs after an image, split into spans at each join or fork. */
  private static List<DiffListSpan> betweenJunctions(ImageRecord image, DiffList all) {
    NavigableSet<Long> junctions = new TreeSet<>(forks(all));
    for (DiffListSpan span : all.overlappingSpans().spans()) {
      junctions.addAll(List.of(span.getFirst().fromGid(), span.getLast().toGid()));
    }
    List<DiffListSpan> parts = new ArrayList<>();
    for (DiffListSpan span :
        all.endingBetween(image.base().snap().begin(), Long.MAX_VALUE).spans()) {
      int from = 0;
      for (long gid :
          junctions.subSet(span.getFirst().fromGid(), false, span.getLast().toGid(), false)) {
        int to = span.countEndingUpTo(gid);
        if (to > from) parts.add(span.subList(from, to));
        from = to;
      }
      parts.add(span.subList(from, span.size()));
    }
    return parts;
  }

  private static Set<Long> forks(DiffList all) {
    Set<Long> seen = new HashSet<>();
    Set<Long> forks = new HashSet<>();
    for (StoredDiff storedDiff : all.overlappingSpans())
      if (!seen.add(storedDiff.fromGid())) forks.add(storedDiff.fromGid());
    return forks;
  }

  /** The branches of a logged volume: one, plus one for each hash backup. */
  public static List<DiffList> ofLogged(ImageRecord image, DiffList all) {
    BranchResolver branches = new BranchResolver(image, all);
    branches.follow(image.base().session(), 0, DiffList.NONE);
    return branches.found;
  }

  /**
   * For a logged volume: the clean states at which hash backups start and end. A merge keeps these
   * states, because more of the earlier log may arrive. For a plain volume: the points from which
   * several branches continue.
   */
  public static Set<Long> branchBoundaryGids(ArchiveVolumeMetadata volume, DiffStore diffs) {
    if (!volume.isLogged()) return forks(diffs.all());
    return diffs.all().comparedDiffs().stream()
        .map(StoredDiff::diff)
        .flatMap(diff -> Stream.of(diff.from(), diff.to()))
        .filter(Snap::isClean)
        .map(Snap::begin)
        .collect(Collectors.toSet());
  }

  /**
   * The diffs that an unfinished apply has to write into the image: the branch that leads to the
   * apply's target.
   *
   * @throws IOException if no branch leads there
   */
  public static DiffList pendingApplyDiffs(
      ArchiveVolumeMetadata volume, ImageRecord image, DiffStore diffs) throws IOException {
    Cut to = image.applying().orElseThrow().to();
    for (DiffList branch : ofLogged(volume, image, diffs.all())) {
      DiffList chain = ImageChain.pendingApplyDiffs(image, branch);
      if (!chain.isEmpty() && chain.getLast().end().equals(to)) return chain;
    }
    throw new IOException("no chain of diffs leads to gid %d any more".formatted(to.gid()));
  }

  private void follow(LogSession session, long fromGid, DiffList before) {
    DiffList own =
        all.filterSpansByFirstDiff(storedDiff ->
                storedDiff.session().uuid().equals(session.uuid()) && !storedDiff.diff().compared())
            .endingBetween(fromGid, Long.MAX_VALUE);
    found.add(before.concat(own));
    for (StoredDiff hashBackup : List.copyOf(hashBackups)) {
      long gid = hashBackup.diff().from().begin();
      boolean isHere = hashBackup.begin().session() == session.number() && gid >= fromGid;
      if (!isHere || !hashBackups.contains(hashBackup)) continue;
      DiffList upTo = before.concat(own.endingBetween(fromGid, gid));
      // All paths to a clean state yield the same data, so follow only one. Otherwise each hash
      // backup would double the number of paths.
      boolean isReached = ImageChain.of(image, upTo).newestState().equals(hashBackup.diff().from());
      if (!isReached) continue;
      hashBackups.remove(hashBackup);
      follow(
          hashBackup.session(), hashBackup.diff().to().begin(), upTo.concat(List.of(hashBackup)));
    }
  }
}
