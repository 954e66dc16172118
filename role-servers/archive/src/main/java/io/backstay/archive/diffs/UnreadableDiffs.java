package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.seam.Directory;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks unusable wdiffs. Each leaves a gap in the chain until a proxy or another archive resends
 * the diff. Damaged files are kept for analysis. A sidecar that cannot be read now may become
 * readable later.
 *
 * <p>If a whole directory is lost, only the first {@link #TRACKED_MAX} diffs are tracked. The
 * others are rediscovered after a restart.
 *
 * <p>Not thread-safe, except {@link #all}.
 */
final class UnreadableDiffs {
  private static final Logger LOG = LoggerFactory.getLogger(UnreadableDiffs.class);

  private static final String ASIDE = ".damaged";

  static final int TRACKED_MAX = 2000;

  private final Directory directory;

  /** Keyed by the name of the wdiff, or of its sidecar if the wdiff is missing. */
  private final Map<String, LeftOutDiff> damage = new LinkedHashMap<>();

  private final List<Unread> unread = new ArrayList<>();
  private volatile List<LeftOutDiff> all = List.of();
  private volatile boolean isUnread;
  private boolean hasUntracked;

  private record Unread(String name, String sidecarName, String why, Diff diff) {
    Unread(String name, String sidecarName, String why) {
      this(name, sidecarName, why, Diff.parse(name).orElseThrow());
    }
  }

  UnreadableDiffs(Directory directory) {
    this.directory = directory;
  }

  /** The diff with this name. Empty if it cannot be used. */
  Optional<KeptDiff> read(String name, String sidecarName) {
    byte[] sidecar;
    long bytes;
    try {
      sidecar = directory.read(sidecarName);
      bytes = directory.sizeBytes(name);
    } catch (IOException e) {
      if (!isFull())
        LOG.warn("{}: {} is tried again: {}", directory.description(), sidecarName, e.toString());
      unread(new Unread(name, sidecarName, String.valueOf(e.getMessage())));
      return Optional.empty();
    }
    Diff diff = Diff.parse(name).orElseThrow();
    try {
      KeptDiff kept = kept(diff, sidecarName, sidecar);
      if (bytes == kept.fileBytes()) return Optional.of(kept);
      damaged(
          name,
          diff,
          "it has %d bytes, but its sidecar says %d".formatted(bytes, kept.fileBytes()));
    } catch (IOException e) {
      damaged(name, diff, String.valueOf(e.getMessage()));
    }
    return Optional.empty();
  }

  /** Returns the diffs that have become readable, sorted by gid. */
  List<KeptDiff> readAgain() {
    List<Unread> again = List.copyOf(unread);
    unread.clear();
    List<KeptDiff> found = new ArrayList<>();
    for (Unread one : again) read(one.name(), one.sidecarName()).ifPresent(found::add);
    say();
    found.sort(Comparator.comparingLong(KeptDiff::fromGid));
    return found;
  }

  private static KeptDiff kept(Diff diff, String sidecarName, byte[] bytes) throws IOException {
    DiffSidecar sidecar = DiffSidecar.decodeTwice(sidecarName, bytes);
    boolean fits =
        sidecar.from().equals(diff.from())
            && sidecar.to().equals(diff.to())
            && sidecar.compared() == diff.compared();
    if (!fits) throw new IOException("%s belongs to %s".formatted(sidecarName, sidecar.diff(true)));
    return KeptDiff.of(sidecar, diff);
  }

  /** Called when the diff's files are missing. They may reappear, e.g. when a disk is mounted. */
  void missing(KeptDiff kept) {
    if (!isFull()) LOG.error("{}: the files of {} are missing", directory.description(), kept);
    unread(new Unread(kept.diff().fileName(), kept.sidecarName(), "its files are missing"));
  }

  private void unread(Unread one) {
    if (isFull()) return;
    unread.add(one);
    say();
  }

  void damaged(String name, Diff diff, String why) {
    if (isFull()) return;
    damage.put(name, new LeftOutDiff(diff, why));
    LOG.error("{}: skipping {}, which is unusable: {}", directory.description(), name, why);
    say();
  }

  private boolean isFull() {
    boolean isFull = damage.size() + unread.size() >= TRACKED_MAX;
    if (isFull && !hasUntracked)
      LOG.error(
          "{}: more than {} diffs are unusable; restart the archive if their files become"
              + " available again",
          directory.description(),
          TRACKED_MAX);
    hasUntracked |= isFull;
    return isFull;
  }

  /** Frees this intact diff's file names by quarantining damaged files with the same gids. */
  void makeRoom(KeptDiff good) throws IOException {
    String gids = good.diff().gids();
    Set<String> names = new TreeSet<>();
    if (all.stream().anyMatch(one -> one.diff().gids().equals(gids)))
      directory.scan(name -> {
        if (name.contains(gids) && gidsIn(name).equals(Optional.of(gids))) names.add(name);
      });
    else if (hasUntracked)
      for (String name : good.fileNames()) if (directory.has(name)) names.add(name);
    for (String name : names) directory.rename(name, name + ASIDE);
    if (!all.isEmpty()) forget(diff -> diff.gids().equals(gids));
  }

  private static Optional<String> gidsIn(String name) {
    return Diff.parse(name).map(Diff::gids).or(() -> DiffSidecar.gidsIn(name));
  }

  /** Stops tracking diffs that are no longer needed. Damaged wdiffs stay on disk. */
  void forgetUpTo(long gid) throws IOException {
    for (Map.Entry<String, LeftOutDiff> one : damage.entrySet())
      if (one.getValue().diff().to().end() <= gid && DiffSidecar.gidsIn(one.getKey()).isPresent())
        directory.delete(one.getKey());
    forget(diff -> diff.to().end() <= gid);
  }

  private void forget(Predicate<Diff> which) {
    damage.values().removeIf(one -> which.test(one.diff()));
    unread.removeIf(one -> which.test(one.diff()));
    say();
  }

  private void say() {
    List<LeftOutDiff> now = new ArrayList<>(damage.values());
    for (Unread one : unread)
      now.add(new LeftOutDiff(one.diff(), "it cannot be read yet: " + one.why()));
    all = List.copyOf(now);
    isUnread = !unread.isEmpty();
  }

  /** Whether any unreadable files may become readable later. */
  boolean isUnread() {
    return isUnread;
  }

  List<LeftOutDiff> all() {
    return all;
  }
}
