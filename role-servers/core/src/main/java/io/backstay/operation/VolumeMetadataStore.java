package io.backstay.operation;

import io.backstay.metadata.MirroredFile;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.KeyedLock;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The durable metadata of all volumes of one server, each in its own directory {@code
 * volumes/NAME/metadata}. The values that {@link #get} returns are durable.
 */
public final class VolumeMetadataStore<M extends VolumeMetadata<M>> {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeMetadataStore.class);

  private static final String FILE = "metadata";

  /** Separates the volume name from a label in directory names. Not allowed in volume names. */
  private static final String QUARANTINE = "~";

  private static final String NEXT = QUARANTINE + "next";
  private static final String BACK = QUARANTINE + "back";

  private final Directory volumes;
  private final Optional<Directory> caches;
  private final Class<M> type;
  private final Function<String, M> unknown;
  private final KeyedLock locks = new KeyedLock();
  private final Map<String, M> known = new ConcurrentSkipListMap<>();

  /**
   * Guards each volume's directory entry. No other lock of this store is acquired while it is held.
   */
  private final KeyedLock directoryLocks = new KeyedLock();

  /** Unfinished renames: the temporary name of each volume's new directory, keyed by volume. */
  private final Map<String, String> staged = new ConcurrentHashMap<>();

  /** Volumes whose last change failed. The change may still have reached the disk. */
  private final Set<String> unconfirmed = ConcurrentHashMap.newKeySet();

  /** Volumes whose directory entries are known to be durable. */
  private final Set<String> named = ConcurrentHashMap.newKeySet();

  /**
   * @param unknown creates the metadata of an unknown volume
   */
  public VolumeMetadataStore(Directory server, Class<M> type, Function<String, M> unknown)
      throws IOException {
    this(server, Optional.empty(), type, unknown);
  }

  /**
   * @param caches holds the files that can be rebuilt, if they do not belong with the others: see
   *     {@link #cacheDirectory}
   */
  public VolumeMetadataStore(
      Directory server, Optional<Directory> caches, Class<M> type, Function<String, M> unknown)
      throws IOException {
    this.volumes = server.child("volumes");
    this.caches = caches;
    server.sync();
    this.type = type;
    this.unknown = unknown;
  }

  /**
   * Reads all metadata. If both copies of a volume's metadata are damaged, that volume counts as
   * unknown; other volumes are still served. Directories are synced first, in case an earlier
   * process crashed between a rename and its sync.
   */
  public void loadAll() throws IOException {
    volumes.sync();
    for (String name : volumes.list()) {
      if (name.endsWith(NEXT)) finish(name);
      if (name.endsWith(BACK)) finishUnquarantine(name);
    }
    for (String name : volumes.list()) {
      if (Names.isQuarantined(name)) {
        loadQuarantined(name);
        continue;
      }
      named.add(name);
      Directory directory = volumes.child(name);
      directory.sync();
      new MirroredFile<>(directory, FILE, type).load().ifPresent(value -> known.put(name, value));
    }
    if (caches.isPresent())
      for (String name : caches.get().list()) if (!volumes.exists(name)) deleteCacheDirectory(name);
  }

  /** An error here must not prevent the other volumes from loading. */
  private void loadQuarantined(String name) {
    try {
      new MirroredFile<>(volumes.child(name), FILE, type)
          .load()
          .flatMap(value -> value.withQuarantineName(name))
          .ifPresent(value -> known.put(name, value));
    } catch (IOException e) {
      LOG.warn("{}/{} cannot be used: {}", volumes.description(), name, e.getMessage());
    }
  }

  /**
   * Completes an interrupted {@link #quarantine}, if the volume's directory was already renamed.
   */
  private void finish(String next) throws IOException {
    String volume = next.substring(0, next.length() - NEXT.length());
    if (volumes.exists(volume)) volumes.delete(next);
    else volumes.rename(next, volume);
    volumes.sync();
  }

  public M get(String volume) {
    M value = known.get(volume);
    return value == null ? unknown.apply(volume) : value;
  }

  /**
   * Like {@link #get}, for a caller that is about to destroy data based on the value. A failed
   * change could still take effect after a crash, so if the last change failed, the current value
   * is rewritten first.
   */
  public M ensureDurableAndGet(String volume) throws IOException {
    return update(volume, before -> before);
  }

  /** Reads both copies of the metadata. If one is damaged, rewrites them and returns true. */
  public boolean repair(String volume) throws IOException {
    try (var _ = lock(volume)) {
      if (!known.containsKey(volume)
          || new MirroredFile<>(ensureVolumeDirectory(volume), FILE, type).isIntact()) return false;
      LOG.warn("{}: a copy of the metadata is damaged and will be rewritten", volume);
      unconfirmed.add(volume);
      ensureDurableAndGet(volume);
      return true;
    }
  }

  /** Volumes that still have files here but have lost their metadata. */
  public List<String> findVolumesWithoutMetadata() throws IOException {
    return volumes.list().stream()
        .filter(name -> !name.contains(QUARANTINE) && !known.containsKey(name))
        .toList();
  }

  /**
   * Prevents changes to a volume's metadata, and renames of its directory. Hold it only briefly.
   */
  public CloseableLock.Handle lock(String volume) {
    return locks.acquire(volume);
  }

  public List<M> all() {
    return List.copyOf(known.values());
  }

  /** A change that may be refused, in which case nothing is written. */
  public interface UpdateAction<M> {
    M apply(M before) throws BackstayException, IOException;
  }

  /** Changes the metadata of one volume. The new value is durable before others can see it. */
  public M updateOrRefuse(String volume, UpdateAction<M> updateAction)
      throws BackstayException, IOException {
    try (var _ = lock(volume)) {
      M before = get(volume);
      M after = updateAction.apply(before);
      if (after.equals(before) && !unconfirmed.contains(volume)) return before;
      unconfirmed.add(volume);
      new MirroredFile<>(ensureVolumeDirectory(volume), FILE, type).writeDurably(after);
      unconfirmed.remove(volume);
      known.put(volume, after);
      return after;
    }
  }

  /** As {@link #updateOrRefuse}, for a change that is never refused. */
  public M update(String volume, UnaryOperator<M> change) throws IOException {
    try {
      return updateOrRefuse(volume, change::apply);
    } catch (BackstayException e) {
      throw new IllegalStateException("unexpected refusal of a change that cannot be refused", e);
    }
  }

  /**
   * Renames the volume's directory with all its files, and creates a new directory under the old
   * name. None of the volume's files may be open. Atomic with respect to crashes.
   *
   * @param label distinguishes directories that had the same original name
   * @param updateAction derives the new directory's metadata from the current metadata; may refuse
   * @return the new name
   */
  public String quarantine(String volume, String label, UpdateAction<M> updateAction)
      throws BackstayException, IOException {
    try (var _ = lock(volume)) {
      M before = ensureDurableAndGet(volume);
      M next = updateAction.apply(before);
      String quarantined = unusedName(volume + QUARANTINE + label);
      new MirroredFile<>(volumes.child(volume + NEXT), FILE, type).writeDurably(next);
      volumes.sync();
      deleteCacheDirectory(volume);

      try (var _ = directoryLocks.acquire(volume)) {
        volumes.rename(volume, quarantined);
        named.remove(quarantined);
        before.withQuarantineName(quarantined).ifPresent(value -> known.put(quarantined, value));
        replaceDirectory(volume, volume + NEXT, next);
      }
      return quarantined;
    }
  }

  /**
   * Renames {@code replacement} to the volume's name. This is never rolled back: after an I/O
   * error, the next use of the volume completes it, and after a crash, {@link #loadAll} does.
   */
  private void replaceDirectory(String volume, String replacement, M metadata) throws IOException {
    staged.put(volume, replacement);
    named.remove(volume);
    unconfirmed.add(volume);
    try {
      ensureVolumeDirectory(volume);
      unconfirmed.remove(volume);
    } finally {
      known.put(volume, metadata);
    }
  }

  private void renameStagedDirectory(String volume) throws IOException {
    String replacement = staged.get(volume);
    if (replacement != null && volumes.exists(replacement)) {
      volumes.sync(); // The first rename must be durable before the second.
      volumes.delete(volume);
      volumes.rename(replacement, volume);
    }
    staged.remove(volume);
  }

  private String unusedName(String quarantined) throws IOException {
    String name = quarantined;
    for (int i = 2; volumes.exists(name); i++) name = quarantined + "-" + i;
    return name;
  }

  /**
   * Reverses {@link #quarantine} by renaming the directory back. The original name must hold
   * nothing but metadata. Atomic with respect to crashes.
   *
   * @param join combines the quarantined metadata with the current metadata
   */
  public void unquarantine(String quarantined, String volume, BinaryOperator<M> join)
      throws IOException {
    try (var _ = lock(volume);
        var _ = lock(quarantined)) {
      M current = ensureDurableAndGet(volume);
      if (!isBare(volume))
        throw new IOException("found another volume's files in " + volumes.child(volume));
      M next = join.apply(get(quarantined), current);
      deleteCacheDirectory(quarantined);
      deleteCacheDirectory(volume);
      new MirroredFile<>(volumes.child(quarantined), FILE, type).writeDurably(next);

      try (var _ = directoryLocks.acquire(volume)) {
        volumes.rename(quarantined, volume + BACK);
        known.remove(quarantined);
        replaceDirectory(volume, volume + BACK, next);
      }
    }
  }

  /**
   * Completes {@link #unquarantine} after a crash. If the name has since been reused, both volumes
   * are kept.
   */
  private void finishUnquarantine(String back) throws IOException {
    String volume = back.substring(0, back.length() - BACK.length());
    if (isBare(volume)) {
      volumes.delete(volume);
      volumes.rename(back, volume);
    } else volumes.rename(back, unusedName(volume + QUARANTINE + "0"));
    volumes.sync();
  }

  /** Whether nothing is stored under this name, except possibly metadata without a record. */
  private boolean isBare(String volume) throws IOException {
    if (!volumes.exists(volume)) return true;
    Directory directory = volumes.child(volume);
    return directory.list().stream().allMatch(name -> name.startsWith(FILE))
        && new MirroredFile<>(directory, FILE, type)
            .load()
            .flatMap(VolumeMetadata::signed)
            .isEmpty();
  }

  /** Deletes a quarantined directory. Call only when its files are no longer needed. */
  public void deleteQuarantined(String quarantined) throws IOException {
    if (!Names.isQuarantined(quarantined))
      throw new IllegalArgumentException(quarantined + " is in use");
    known.remove(quarantined);
    deleteCacheDirectory(quarantined);
    volumes.delete(quarantined);
    volumes.sync();
  }

  /**
   * A directory for the volume's indexes, outside the pool. It is deleted when the volume's
   * directory is renamed or deleted.
   *
   * @return empty if such files belong in the volume's directory
   */
  public Optional<Directory> cacheDirectory(String volume) throws IOException {
    return caches.isEmpty() ? Optional.empty() : Optional.of(caches.get().child(volume));
  }

  public void deleteCacheDirectory(String volume) throws IOException {
    if (caches.isEmpty()) return;
    caches.get().delete(volume);
    caches.get().sync();
  }

  /** The volume's directory, for files other than the metadata. Created durably if necessary. */
  public Directory ensureVolumeDirectory(String volume) throws IOException {
    try (var _ = directoryLocks.acquire(Names.requireValid("volume", volume))) {
      renameStagedDirectory(volume);
      Directory directory = volumes.child(volume);
      if (!named.contains(volume)) {
        volumes.sync();
        named.add(volume);
      }
      return directory;
    }
  }
}
