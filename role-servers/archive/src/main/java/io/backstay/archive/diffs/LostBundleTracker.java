package io.backstay.archive.diffs;

import io.backstay.chain.BundleName;
import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reports the gaps that unreadable bundles leave in the chain. Such a bundle keeps its name,
 * because it may become readable again, until all its diffs have been applied or stored again.
 */
final class LostBundleTracker {
  private final DiffFiles files;
  private final DiffSet diffs;

  /** No image needs the diffs up to this gid. */
  private volatile long appliedGid;

  LostBundleTracker(DiffFiles files, DiffSet diffs) {
    this.files = files;
    this.diffs = diffs;
  }

  void untrackUpTo(long gid) {
    appliedGid = gid;
  }

  List<Bundle> all() {
    return files.bundles().all().stream().filter(bundle -> bundle.failure().isPresent()).toList();
  }

  /** Appends the gaps that these entries do not report yet. */
  List<UnreadableDiff> addGapsTo(List<UnreadableDiff> known) {
    List<Bundle> lost = all();
    if (lost.isEmpty()) return known;
    Set<Snap> ends = known.stream().map(entry -> entry.diff().to()).collect(Collectors.toSet());
    Stream<UnreadableDiff> gaps =
        lost.reversed().stream()
            .flatMap(bundle -> gaps(bundle).stream())
            .filter(gap -> !ends.contains(gap.diff().to()));
    return Stream.concat(known.stream(), gaps).limit(UnreadableDiffTracker.TRACKED_MAX).toList();
  }

  private List<UnreadableDiff> gaps(Bundle bundle) {
    List<UnreadableDiff> gaps = new ArrayList<>();
    long reached = Math.max(bundle.name().fromGid(), appliedGid);
    for (DiffListSpan span : listedIn(bundle.name()).spans()) {
      if (span.getFirst().fromGid() > reached)
        gaps.add(gap(bundle, reached, span.getFirst().fromGid()));
      reached = Math.max(reached, span.getLast().toGid());
    }
    if (reached < bundle.name().toGid()) gaps.add(gap(bundle, reached, bundle.name().toGid()));
    return gaps;
  }

  private DiffList listedIn(BundleName name) {
    return diffs
        .all()
        .filterSpansByFirstDiff(
            stored -> stored.session().number() == name.session() && !stored.isHashBackup())
        .touchingGidRange(name.fromGid(), name.toGid());
  }

  private static UnreadableDiff gap(Bundle bundle, long fromGid, long toGid) {
    return new UnreadableDiff(
        new Diff(Snap.clean(fromGid), Snap.clean(toGid), true, false, Instant.EPOCH),
        "the bundle %s cannot be read: %s"
            .formatted(bundle.name().fileName(), bundle.failure().orElse("")));
  }

  /** Whether the images and other files hold all changes in the bundle's range. */
  boolean isReplaced(Bundle bundle) throws IOException {
    if (!gaps(bundle).isEmpty()) return false;
    // The set may still list the bundle's own members.
    for (StoredDiff stored : listedIn(bundle.name()))
      if (!files.isLoose(stored)
          && files.bundles().copies(stored).stream().allMatch(copy -> copy.bundle().equals(bundle)))
        return false;
    return true;
  }
}
