package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.platform.Directory;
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
final class UnreadableDiffTracker {
  private static final Logger LOG = LoggerFactory.getLogger(UnreadableDiffTracker.class);

  private static final String QUARANTINE_SUFFIX = ".damaged";

  static final int TRACKED_MAX = 2000;

  private final DiffFiles files;
  private final Directory directory;

  /** Keyed by the name of the wdiff, or of its sidecar if the wdiff is missing. */
  private final Map<String, UnreadableDiff> damage = new LinkedHashMap<>();

  private final List<RetryEntry> unread = new ArrayList<>();
  private volatile List<UnreadableDiff> all = List.of();
  private volatile boolean hasRetryable;
  private boolean hasUntracked;

  private record RetryEntry(String name, String sidecarName, String reason, Diff diff) {
    RetryEntry(String name, String sidecarName, String reason) {
      this(name, sidecarName, reason, Diff.parseFileName(name).orElseThrow());
    }
  }

  UnreadableDiffTracker(DiffFiles files) {
    this.files = files;
    this.directory = files.directory();
  }

  /** The diff with this name. Empty if it cannot be used. */
  Optional<StoredDiff> read(String name, String sidecarName) {
    byte[] sidecar;
    long bytes;
    try {
      sidecar = files.readSidecar(sidecarName);
      bytes = files.wdiffBytes(name);
    } catch (IOException e) {
      if (!isFull())
        LOG.warn("{}: {} is tried again: {}", directory.description(), sidecarName, e.toString());
      unread(new RetryEntry(name, sidecarName, String.valueOf(e.getMessage())));
      return Optional.empty();
    }
    Diff diff = Diff.parseFileName(name).orElseThrow();
    try {
      StoredDiff storedDiff = decode(diff, sidecarName, sidecar);
      if (bytes == storedDiff.fileBytes()) return Optional.of(storedDiff);
      recordDamaged(
          name,
          diff,
          "it has %d bytes, but its sidecar says %d".formatted(bytes, storedDiff.fileBytes()));
    } catch (IOException e) {
      recordDamaged(name, diff, String.valueOf(e.getMessage()));
    }
    return Optional.empty();
  }

  /** Returns the diffs that have become readable, sorted by gid. */
  List<StoredDiff> retryAll() {
    List<RetryEntry> again = List.copyOf(unread);
    unread.clear();
    List<StoredDiff> found = new ArrayList<>();
    for (RetryEntry retry : again) read(retry.name(), retry.sidecarName()).ifPresent(found::add);
    publish();
    found.sort(Comparator.comparingLong(StoredDiff::fromGid));
    return found;
  }

  private static StoredDiff decode(Diff diff, String sidecarName, byte[] bytes) throws IOException {
    DiffSidecar sidecar = DiffSidecar.decodeFile(sidecarName, bytes);
    boolean fits =
        sidecar.from().equals(diff.from())
            && sidecar.to().equals(diff.to())
            && sidecar.compared() == diff.compared();
    if (!fits)
      throw new IOException("%s belongs to %s".formatted(sidecarName, sidecar.toDiff(true)));
    return StoredDiff.of(sidecar, diff);
  }

  /** Called when the diff's files are missing. They may reappear, e.g. when a disk is mounted. */
  void recordMissing(StoredDiff storedDiff) {
    if (!isFull())
      LOG.error("{}: the files of {} are missing", directory.description(), storedDiff);
    unread(
        new RetryEntry(
            storedDiff.diff().fileName(), storedDiff.sidecarName(), "its files are missing"));
  }

  private void unread(RetryEntry retry) {
    if (isFull()) return;
    unread.add(retry);
    publish();
  }

  void recordDamaged(String name, Diff diff, String reason) {
    if (isFull()) return;
    damage.put(name, new UnreadableDiff(diff, reason));
    LOG.error("{}: skipping {}, which is unusable: {}", directory.description(), name, reason);
    publish();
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
  void quarantineConflicts(StoredDiff good) throws IOException {
    String gids = good.diff().formatGids();
    Set<String> names = new TreeSet<>();
    if (all.stream().anyMatch(diff -> diff.diff().formatGids().equals(gids)))
      directory.scan(name -> {
        if (name.contains(gids) && gidsIn(name).equals(Optional.of(gids))) names.add(name);
      });
    else if (hasUntracked)
      for (String name : good.fileNames()) if (directory.exists(name)) names.add(name);
    for (String name : names) directory.rename(name, name + QUARANTINE_SUFFIX);
    untrack(good);
  }

  /** Called when a diff is usable again. */
  void untrack(StoredDiff good) {
    if (!all.isEmpty())
      untrack(diff -> diff.from().equals(good.diff().from()) && diff.to().equals(good.diff().to()));
  }

  private static Optional<String> gidsIn(String name) {
    return Diff.parseFileName(name)
        .map(Diff::formatGids)
        .or(() -> DiffSidecar.parseGidsFromFileName(name));
  }

  /** Stops tracking diffs that are no longer needed. Damaged wdiffs stay on disk. */
  void untrackUpTo(long gid) throws IOException {
    for (Map.Entry<String, UnreadableDiff> entry : damage.entrySet())
      if (entry.getValue().diff().to().end() <= gid
          && DiffSidecar.parseGidsFromFileName(entry.getKey()).isPresent())
        directory.delete(entry.getKey());
    untrack(diff -> diff.to().end() <= gid);
  }

  private void untrack(Predicate<Diff> which) {
    damage.values().removeIf(diff -> which.test(diff.diff()));
    unread.removeIf(retry -> which.test(retry.diff()));
    publish();
  }

  private void publish() {
    List<UnreadableDiff> now = new ArrayList<>(damage.values());
    for (RetryEntry retry : unread)
      now.add(new UnreadableDiff(retry.diff(), "it cannot be read yet: " + retry.reason()));
    all = List.copyOf(now);
    hasRetryable = !unread.isEmpty();
  }

  /** Whether any unreadable files may become readable later. */
  boolean hasRetryable() {
    return hasRetryable;
  }

  List<UnreadableDiff> all() {
    return all;
  }
}
