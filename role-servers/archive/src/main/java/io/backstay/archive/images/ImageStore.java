package io.backstay.archive.images;

import io.backstay.archive.diffs.SharedCache;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.KeyedLock;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the images of one archive, and owns the memory, caches and locks that their users share.
 * Their sizes are fixed, whatever the number and size of the images.
 *
 * <p>Whoever changes, deletes or renames a volume's complete images holds its {@link #lockVolume
 * writer lock}. A full disk makes any writer delete images, so the holder must not call {@link
 * Directory#requireSpace}. Readers take no lock.
 */
public final class ImageStore {
  private static final Logger LOG = LoggerFactory.getLogger(ImageStore.class);

  /** Each takes up to four file descriptors and 40 KiB of heap. */
  private static final int OPEN_SECTIONS_MAX = 128;

  private static final int SUSPECTS_MAX = 4096;
  private static final int USAGES_MAX = 8192;
  private static final int PARALLEL_READS = 8;
  private static final int PARALLEL_EDITS = 3;

  final Env env;
  final CompressionBudget compressionBudget;
  final ScratchPool scratchPool = new ScratchPool(PARALLEL_READS);
  final SharedCache<CacheKey, SectionMap> maps =
      new SharedCache<>(SectionMap.CACHE_BYTES, SectionMap::heapBytes);
  final SharedCache<CacheKey, Section> sections =
      new SharedCache<>(OPEN_SECTIONS_MAX, _ -> 1, ImageStore::closeQuietly);

  /**
   * Separate, because an editor may wait for another archive, which may be reading from this one.
   */
  private final ScratchPool editorPool = new ScratchPool(PARALLEL_EDITS);

  private final SharedCache<Long, ImageUsage> usages = new SharedCache<>(USAGES_MAX, _ -> 1);
  private final ImageReadTracker readTracker = new ImageReadTracker();
  private final KeyedLock writerLocks = new KeyedLock();
  private final AtomicLong transferredRanges = new AtomicLong();
  private final AtomicLong changeCount = new AtomicLong();
  private final Set<SuspectSection> suspects = ConcurrentHashMap.newKeySet();
  private volatile Runnable suspectListener = () -> {};
  private volatile Map<Long, SharedSpace> sharedSpace = Map.of();

  /** Readers share no entries, so each new reader sees what is really on the disk. */
  record CacheKey(StoredImageReader reader, long number) {}

  public ImageStore(Env env) {
    this.env = env;
    this.compressionBudget = new CompressionBudget(env, Runtime.getRuntime().availableProcessors());
  }

  public ImageReadTracker readTracker() {
    return readTracker;
  }

  /** A random id for an image or a section file; never 0. */
  public long newId() {
    return env.random().nextLong() | 1;
  }

  /** Grows whenever a range is backed up or read, so that background work can yield. */
  public long transferredRanges() {
    return transferredRanges.get();
  }

  /** Records backup or restore activity, which throttles the background compaction of images. */
  public void countTransferredRange() {
    transferredRanges.incrementAndGet();
  }

  public CloseableLock.Handle lockVolume(String volume) {
    return writerLocks.acquire(volume);
  }

  public StoredImageReader openReader(ImageFiles files) {
    return new StoredImageReader(this, files);
  }

  /** For a partial image, which has only one writer at a time. */
  public ImageWriter openWriter(ImageFiles files) throws IOException {
    // A process that crashed may have left a map that is visible, but not durable yet.
    files.directory().sync();
    files.deleteUnlistedSections();
    return new ImageWriter(this, files);
  }

  /** For a complete image. The editor holds the volume's writer lock until it is closed. */
  public ImageEditor openEditor(String volume, ImageFiles files) {
    return new ImageEditor(this, files, lockVolume(volume), editorPool.acquire());
  }

  /** The space of a volume's complete images. An unreadable image counts as uncompressed. */
  public ImageUsage usage(
      VolumeMetadataStore<ArchiveVolumeMetadata> store, ArchiveVolumeMetadata volume) {
    return VolumeImage.listOf(volume).stream()
        .map(image -> usage(store, image))
        .reduce(ImageUsage.NONE, ImageUsage::plus);
  }

  public ImageUsage usage(VolumeMetadataStore<ArchiveVolumeMetadata> store, VolumeImage image) {
    try {
      return usages.get(image.id(), () -> image.open(store).usage());
    } catch (IOException e) {
      long bytes = image.record().point().storedBytes();
      return new ImageUsage(bytes, bytes, 0, 0, Set.of());
    }
  }

  /** What a volume's images shared when {@link SharedSpaceMeter} last measured them. */
  public SharedSpace sharedSpace(ArchiveVolumeMetadata volume) {
    return volume.images().stream()
        .map(image -> sharedSpace.getOrDefault(image.id(), SharedSpace.NONE))
        .reduce(SharedSpace.NONE, SharedSpace::plus);
  }

  /** The space that deleting this image frees at once. */
  public long exclusiveBytes(VolumeMetadataStore<ArchiveVolumeMetadata> store, VolumeImage image) {
    return Math.max(
        0,
        usage(store, image).fileBytes()
            - sharedSpace.getOrDefault(image.id(), SharedSpace.NONE).sharedBytes());
  }

  void setSharedSpace(Map<Long, SharedSpace> byImageId) {
    sharedSpace = byImageId;
  }

  /** Grows whenever an image is edited or deleted. */
  long changeCount() {
    return changeCount.get();
  }

  void onEdited(ImageRef image) {
    usages.invalidateIf(id -> id == image.id());
    changeCount.incrementAndGet();
  }

  /** Sections beyond the limit, and those lost in a restart, are left to the regular scrub. */
  void reportSuspect(long section, SectionMap.Entry entry) {
    if (suspects.size() < SUSPECTS_MAX
        && suspects.add(new SuspectSection(entry.ownerId(), section))) suspectListener.run();
  }

  /** Sets the callback for new {@link #suspectSections}. It must not block. */
  public void onSuspectSection(Runnable listener) {
    suspectListener = listener;
  }

  public List<SuspectSection> suspectSections() {
    return List.copyOf(suspects);
  }

  public void clearSuspect(SuspectSection section) {
    suspects.remove(section);
  }

  /** Makes readers close a replaced section, so that its space is freed. */
  void evictSection(ImageRef image, long section) {
    sections.invalidateIf(key -> key.reader.ref().id() == image.id() && key.number == section);
  }

  private static void closeQuietly(Section section) {
    try {
      section.close();
    } catch (IOException e) {
      LOG.warn("cannot close {}: {}", section.file().device(), e.toString());
    }
  }

  /**
   * Checks that an image is not lost as a whole. If only some sections are unusable, the image is
   * damaged instead, and the rest of its data can still be restored.
   *
   * @throws CorruptImageException if a map is unusable, or all sections are
   */
  public void requireUsable(Directory volume, ImageRef image) throws IOException {
    ImageFiles files = ImageFiles.open(volume, image);
    for (long index = 0; index < files.mapCount(); index++) files.readMap(index);
    try (StoredImageReader reader = openReader(files)) {
      reader.requireAnySection();
    }
  }

  public void quarantine(String volume, Directory directory, long serial) throws IOException {
    try (var _ = lockVolume(volume)) {
      ImageFiles.quarantine(directory, serial);
    }
  }

  /**
   * Deletes images that are not in the metadata, and returns the names of their files.
   *
   * <p>Images with the next serial number or higher are kept. They may belong to a backup that
   * started after the metadata was read, because a backup creates its files before recording them.
   *
   * @param retry called when a reader closes an image that therefore had to be kept
   */
  public List<String> deleteOrphans(
      Directory directory, ArchiveVolumeMetadata volume, Runnable retry) throws IOException {
    Set<Long> named = new HashSet<>();
    volume.images().forEach(image -> named.add(image.serial()));
    volume.partial().ifPresent(partial -> named.add(partial.serial()));
    SortedMap<String, Long> orphans = ImageFiles.listSerials(directory);
    orphans
        .values()
        .removeIf(serial ->
            serial >= volume.nextSerial()
                || named.contains(serial)
                || readTracker.deferIfRead(volume.volume(), serial, retry));
    if (orphans.isEmpty()) return List.of();
    try (var _ = lockVolume(volume.volume())) {
      // Notes go first, so that rebuilt metadata never lists a partly deleted image.
      for (String name : orphans.reversed().keySet()) {
        directory.delete(name);
        directory.sync();
      }
    }
    changeCount.incrementAndGet();
    return List.copyOf(orphans.keySet());
  }
}
