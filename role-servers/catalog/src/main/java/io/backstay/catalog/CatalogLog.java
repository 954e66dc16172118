package io.backstay.catalog;

import io.backstay.catalog.CatalogLogFormat.CatalogFileKind;
import io.backstay.catalog.CatalogLogFormat.Contents;
import io.backstay.catalog.CatalogLogFormat.Entry;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of the catalog: a snapshot of the state and a log of all later changes. Both belong to
 * the same generation and are stored in a dedicated directory. {@link CatalogLogFormat} describes
 * the format.
 *
 * <p><b>Appending.</b> Each entry is synced before the next is written. After a failure, the log is
 * abandoned: the disk may hold any part of the data, and a second fsync may succeed although
 * nothing was written.
 *
 * <p><b>Rotating</b> starts the next generation. This is done if the log is large, was discarded,
 * or was written by an earlier process, whose last sync may have failed:
 *
 * <ol>
 *   <li>{@code log-N+1} is created with only a header, then the file and directory are synced;
 *   <li>{@code snapshot-N+1} is written under a temporary name, synced and renamed, and the
 *       directory is synced: generation N+1 is now current;
 *   <li>{@code second-snapshot-N+1} in the same way: if one of the two is lost or damaged, the
 *       other one is used;
 *   <li>all files of generation N are deleted: the new snapshot replaces them.
 * </ol>
 *
 * <p>The log is created before the snapshot. A crash therefore cannot leave a snapshot without its
 * log, so a missing log counts as damage. A crash can leave a log without a snapshot only if the
 * log is empty and there is an older generation, or if there was never a snapshot. After a crash
 * between the steps, the next start recognises the extra files. They contain no unique data.
 *
 * <p>Not thread-safe.
 */
final class CatalogLog {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogLog.class);

  /** Space for a large group's next snapshot, and for the changes logged before it. */
  private static final long HEADROOM_BYTES = 2 << 20;

  private final Directory directory;
  private final long bytesMax;
  private long generation;
  private Optional<AppendFile> file = Optional.empty();
  private volatile long sizeBytes;

  /**
   * @param snapshot the state before the entries; empty if the directory contains no catalog
   */
  record RecoveredState(Optional<Entry> snapshot, List<Entry> entries) {
    private static final RecoveredState NOTHING = new RecoveredState(Optional.empty(), List.of());
  }

  CatalogLog(Directory directory, long bytesMax) {
    this.directory = directory;
    this.bytesMax = bytesMax;
  }

  /** Reads the durable state without changing it. To append, call {@link #rotate} first. */
  RecoveredState recover() throws IOException {
    List<String> names = directory.list();
    Optional<Long> current = newestGeneration(names, CatalogFileKind.SNAPSHOTS);
    Optional<Long> newestLog = newestGeneration(names, List.of(CatalogFileKind.LOG));
    generation = Math.max(current.orElse(0L), newestLog.orElse(0L));
    requireNoOrphans(names, current.orElse(0L));
    if (current.isEmpty()) return RecoveredState.NOTHING;

    Entry snapshot = readSnapshot(names, current.get());
    Contents log = readLog(current.get());
    if (log.tornBytes() > 0) {
      LOG.warn(
          "removed {} bytes from the end of {}, left by an interrupted, unacknowledged write",
          log.tornBytes(),
          describeFile(CatalogFileKind.LOG, current.get()));
    }
    return new RecoveredState(Optional.of(snapshot), log.entries());
  }

  private static Optional<Long> newestGeneration(List<String> names, List<CatalogFileKind> kinds) {
    return names.stream()
        .flatMap(name -> kinds.stream().flatMap(kind -> kind.generation(name).stream()))
        .max(Long::compare);
  }

  /**
   * An interrupted rotation may leave an empty log without a snapshot. If such a log has entries,
   * its snapshot has been lost. The first copy of a snapshot may be missing as long as the second
   * exists.
   */
  private void requireNoOrphans(List<String> names, long current) throws IOException {
    boolean isNew = current > 0 || names.contains(CatalogFileKind.LOG.fileName(1));
    for (String name : names) {
      Optional<Long> orphan =
          CatalogFileKind.LOG.generation(name).filter(number -> number > current);
      if (orphan.isEmpty()) continue;
      String lost = CatalogFileKind.SNAPSHOT.fileName(orphan.get());
      if (CatalogLogFormat.hasEntry(directory.read(name)))
        throw new DamagedLogException(
            "%s has entries, but %s is missing"
                .formatted(describeFile(CatalogFileKind.LOG, orphan.get()), lost));
      if (!isNew)
        throw new DamagedLogException(
            "%s is missing from %s".formatted(lost, directory.description()));
    }
  }

  /** Reads the first copy of the snapshot, or the second if the first is unreadable. */
  private Entry readSnapshot(List<String> names, long number) throws IOException {
    Optional<DamagedLogException> damage = Optional.empty();
    for (CatalogFileKind kind : CatalogFileKind.SNAPSHOTS) {
      if (!names.contains(kind.fileName(number))) continue;
      try {
        Entry snapshot = readSnapshot(kind, number);
        if (kind == CatalogFileKind.SECOND_SNAPSHOT)
          LOG.warn(
              "{} is {}: using its copy {}",
              describeFile(CatalogFileKind.SNAPSHOT, number),
              damage.isPresent() ? "damaged" : "missing",
              kind.fileName(number));
        return snapshot;
      } catch (DamagedLogException e) {
        if (damage.isEmpty()) damage = Optional.of(e);
      }
    }
    throw damage.orElseThrow();
  }

  private Entry readSnapshot(CatalogFileKind kind, long number) throws IOException {
    String where = describeFile(kind, number);
    byte[] bytes = directory.read(kind.fileName(number));
    Contents contents = CatalogLogFormat.read(where, kind, number, bytes);
    if (contents.entries().size() != 1 || contents.tornBytes() != 0) {
      throw new DamagedLogException(
          "%s has %d entries and %d trailing bytes; expected exactly one entry"
              .formatted(where, contents.entries().size(), contents.tornBytes()));
    }
    return contents.entries().getFirst();
  }

  private Contents readLog(long number) throws IOException {
    String where = describeFile(CatalogFileKind.LOG, number);
    String name = CatalogFileKind.LOG.fileName(number);
    if (!directory.exists(name)) {
      throw new DamagedLogException(where + " is missing, although its snapshot exists");
    }
    return CatalogLogFormat.read(where, CatalogFileKind.LOG, number, directory.read(name));
  }

  private String describeFile(CatalogFileKind kind, long number) {
    return kind.fileName(number) + " in " + directory.description();
  }

  /** Whether {@link #rotate} must or should be called before the next {@link #append}. */
  boolean needsRotation() {
    return file.isEmpty() || sizeBytes >= bytesMax;
  }

  /**
   * Checks that there is space for changes and for the next snapshot.
   *
   * @throws NoSpaceException if there may be too little space
   */
  void requireSpace() throws IOException {
    long free = directory.usableMetadataBytes();
    if (free < HEADROOM_BYTES)
      throw new NoSpaceException(
          "%s has %d bytes free, but a catalog change needs %d"
              .formatted(directory.description(), free, HEADROOM_BYTES));
  }

  /** Appends one entry. It is durable when this returns. */
  void append(Entry entry) throws IOException {
    AppendFile log =
        file.orElseThrow(
            () -> new IllegalStateException("cannot append to a log after a failed write"));
    boolean durable = false;
    try {
      log.append(CatalogLogFormat.encodeEntry(entry));
      log.sync();
      sizeBytes = log.sizeBytes();
      durable = true;
    } finally {
      if (!durable) abandonFile();
    }
  }

  /** Starts the next generation with this state. It is durable when this returns. */
  void rotate(Entry state) throws IOException {
    abandonFile();
    long next = ++generation; // a number is never used twice, not even after a failure
    createLog(next);
    byte[] snapshot = CatalogLogFormat.encodeSnapshot(next, state);
    boolean durable = false;
    try {
      for (CatalogFileKind kind : CatalogFileKind.SNAPSHOTS)
        directory.writeAtomically(kind.fileName(next), snapshot);
      durable = true;
    } finally {
      if (!durable) abandonFile();
    }
    deleteReplaced(next, state.revision());
  }

  private void createLog(long number) throws IOException {
    AppendFile log = directory.openForAppend(CatalogFileKind.LOG.fileName(number));
    file = Optional.of(log);
    boolean durable = false;
    try {
      log.append(CatalogLogFormat.encodeHeader(CatalogFileKind.LOG, number));
      log.sync();
      directory.sync();
      sizeBytes = log.sizeBytes();
      durable = true;
    } finally {
      if (!durable) abandonFile();
    }
  }

  /**
   * Deletes older files, which the durable snapshot of generation {@code current} replaces. A file
   * that cannot be deleted now is harmless; the next rotation deletes it.
   */
  private void deleteReplaced(long current, long revision) {
    try {
      for (String name : directory.list()) {
        if (!isOlderGenerationFile(name, current)) continue;
        LOG.info(
            "deleting {}: superseded by {}, which contains everything up to revision {}",
            name,
            describeFile(CatalogFileKind.SNAPSHOT, current),
            revision);
        directory.delete(name);
      }
    } catch (IOException e) {
      LOG.warn(
          "could not delete the files superseded by {}",
          describeFile(CatalogFileKind.SNAPSHOT, current),
          e);
    }
  }

  static boolean isOlderGenerationFile(String name, long current) {
    return Stream.of(CatalogFileKind.values())
        .flatMap(kind -> kind.generation(name.replaceFirst("\\.tmp$", "")).stream())
        .anyMatch(number -> number < current);
  }

  /** Closes the file. Call {@link #rotate} before the next write. */
  void abandonFile() {
    Optional<AppendFile> old = file;
    file = Optional.empty();
    try {
      if (old.isPresent()) old.get().close();
    } catch (IOException e) {
      LOG.warn(
          "could not close {}, which is no longer in use",
          describeFile(CatalogFileKind.LOG, generation),
          e);
    }
  }

  long sizeBytes() {
    return sizeBytes;
  }
}
