package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.AppendFile;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory of an image, {@code image-SERIAL}, in its volume's directory. A complete image also
 * has an {@link ImageNoteFile} next to it.
 *
 * <pre>
 *   map-N, map-N-copy   a {@link SectionMap} for each 256 GiB
 *   000007              section 7 (see {@link SectionTable}), unless it is all zero
 *   000007.ID           a hard link to its base, if the section is a patch
 *   editing             exists while files may be left over from an {@link ImageEditor}
 *   incomplete          exists while a lost image is being healed
 * </pre>
 */
public final class ImageFiles {
  static final String EDITING = "editing";
  static final String TEMPORARY = ".tmp";

  private static final Logger LOG = LoggerFactory.getLogger(ImageFiles.class);
  private static final String INCOMPLETE = "incomplete";
  private static final Pattern NAME = Pattern.compile("image-(\\d{6,18})(\\.|$)");

  /** Higher than any version that a section reaches by being rewritten. */
  private static final int UNREACHED_VERSION = 1 << 30;

  private final Directory directory;
  private final ImageRef ref;

  private ImageFiles(Directory directory, ImageRef ref) {
    this.directory = directory;
    this.ref = ref;
  }

  public static String directoryName(long serial) {
    return "image-%06d".formatted(serial);
  }

  public static String sectionName(long section) {
    return "%06d".formatted(section);
  }

  static String baseName(long section, long baseId) {
    return "%06d.%016x".formatted(section, baseId);
  }

  /** The name of a patch's base, or of a full section. */
  static String fullFileName(long section, long baseId) {
    return baseId == SectionTable.NO_BASE ? sectionName(section) : baseName(section, baseId);
  }

  /** Durably creates an image of zeroes, replacing any files with its serial number. */
  public static ImageFiles create(Directory volume, ImageRef ref) throws IOException {
    volume.delete(directoryName(ref.serial()));
    ImageFiles files = new ImageFiles(volume.child(directoryName(ref.serial())), ref);
    files.createMapsFrom(0);
    volume.sync();
    return files;
  }

  /**
   * @throws CorruptImageException if the directory is missing, or the image is only partly healed
   */
  public static ImageFiles open(Directory volume, ImageRef ref) throws IOException {
    String name = directoryName(ref.serial());
    if (!volume.exists(name))
      throw new CorruptImageException(
          0, "%s is missing from %s".formatted(name, volume.description()));
    Directory directory = volume.child(name);
    if (directory.exists(INCOMPLETE))
      throw new CorruptImageException(
          0, directory.description() + " has not been healed completely");
    return new ImageFiles(directory, ref);
  }

  /**
   * Opens a lost image, which stays lost, even after a crash, until {@link #endHealing}. A lost map
   * is replaced by one that lists every section, so that its holes count as damage.
   */
  public static ImageFiles beginHealing(Directory volume, ImageRef ref) throws IOException {
    Directory directory = volume.child(directoryName(ref.serial()));
    directory.writeAtomically(INCOMPLETE, new byte[0]);
    volume.sync();
    ImageFiles files = new ImageFiles(directory, ref);
    // An interrupted edit may have left the file of a section that is now zero.
    int version = directory.exists(EDITING) ? UNREACHED_VERSION : 0;
    ScratchPool scratchPool = new ScratchPool(1);
    for (long index = 0; index < files.mapCount(); index++) {
      try {
        files.readMap(index);
      } catch (CorruptImageException e) {
        files.rebuildMap(index, version, scratchPool);
      }
    }
    directory.sync();
    return files;
  }

  private void rebuildMap(long index, int versionMin, ScratchPool scratchPool) throws IOException {
    SectionMap map = SectionMap.ofHoles(ref.id(), index);
    SectionMap.Entry unknown =
        new SectionMap.Entry(
            versionMin, Pages.BYTES, 0, 0, SectionTable.NO_BASE, ref.id(), true, false);
    SortedMap<Long, SectionMap.Entry> all = new TreeMap<>();
    for (long number = map.firstSection();
        number < Math.min(map.endSection(), ref.sectionCount());
        number++) {
      all.put(number, unknown);
      if (!directory.exists(sectionName(number))) continue;
      try (Scratch scratch = scratchPool.acquire();
          Section section = openSection(number, unknown, scratch)) {
        all.put(number, section.toMapEntry());
      } catch (IOException e) {
        // The heal replaces this section.
      }
    }
    writeMap(map.with(all));
  }

  public void endHealing() throws IOException {
    directory.delete(INCOMPLETE);
    directory.sync();
  }

  public Directory directory() {
    return directory;
  }

  public ImageRef ref() {
    return ref;
  }

  /** Whether an editor is at work, or was interrupted. */
  public boolean hasUnfinishedEdit() throws IOException {
    return directory.exists(EDITING);
  }

  // ---- maps

  long mapCount() {
    return Math.ceilDiv(ref.sectionCount(), SectionMap.SECTIONS);
  }

  /** Durably creates the missing maps that start at or after this offset, as all holes. */
  void createMapsFrom(long offset) throws IOException {
    for (long index = new ImageFiles(directory, ref.withSize(offset)).mapCount();
        index < mapCount();
        index++) {
      try {
        writeMap(readMap(index)); // A crash may have left only one copy.
      } catch (CorruptImageException e) {
        writeMap(SectionMap.ofHoles(ref.id(), index));
      }
    }
    directory.sync();
  }

  /**
   * @throws CorruptImageException if both copies are missing or damaged
   */
  SectionMap readMap(long index) throws IOException {
    return readMapCopies(index).getLast();
  }

  /** The intact copies, oldest first. */
  private List<SectionMap> readMapCopies(long index) throws IOException {
    List<SectionMap> copies = new ArrayList<>();
    Optional<IOException> failure = Optional.empty();
    for (String name : SectionMap.fileNames(index)) {
      try {
        SectionMap.decode(directory.read(name), ref.id(), index).ifPresent(copies::add);
      } catch (NoSuchFileException e) {
        // The other copy may exist.
      } catch (IOException e) {
        failure = Optional.of(e);
      }
    }
    if (copies.isEmpty())
      throw failure.orElseGet(() ->
          new CorruptImageException(
              index * SectionMap.SECTIONS * ImageRef.SECTION_BYTES,
              "both copies of map-%d in %s are missing or damaged"
                  .formatted(index, directory.description())));
    copies.sort(Comparator.comparingLong(SectionMap::generation));
    return copies;
  }

  /** Durable after a sync of the directory. */
  private void writeMap(SectionMap map) throws IOException {
    byte[] content = map.encode();
    for (String name : SectionMap.fileNames(map.index())) {
      directory.delete(name + TEMPORARY);
      try (AppendFile file = directory.openForAppend(name + TEMPORARY)) {
        file.append(ByteBuffer.wrap(content));
        file.sync();
      }
      directory.rename(name + TEMPORARY, name);
    }
  }

  /** Makes the names of flushed section files durable, and then their entries in the maps. */
  void updateMaps(SortedMap<Long, SectionMap.Entry> changes) throws IOException {
    if (changes.isEmpty()) return;
    directory.sync();
    for (long index :
        changes.keySet().stream().map(section -> section / SectionMap.SECTIONS).distinct().toList())
      writeMap(readMap(index).with(changes));
    directory.sync();
  }

  /** Rewrites the maps that lack a current second copy. Returns whether there were any. */
  boolean repairMaps() throws IOException {
    boolean isRepaired = false;
    for (long index = 0; index < mapCount(); index++) {
      List<SectionMap> copies = readMapCopies(index);
      if (copies.size() == 2 && copies.getFirst().generation() == copies.getLast().generation())
        continue;
      writeMap(copies.getLast());
      directory.sync();
      isRepaired = true;
    }
    return isRepaired;
  }

  interface SectionVisitor {
    void visit(long section, SectionMap.Entry entry) throws IOException;
  }

  /** Visits the sections that have files, in order, with one map in memory at a time. */
  void forEachSection(SectionVisitor visitor) throws IOException {
    for (long index = 0; index < mapCount(); index++) {
      SectionMap map = readMap(index);
      for (long section = map.firstSection();
          (section = map.nextStored(section)) < map.endSection();
          section++) visitor.visit(section, map.get(section));
    }
  }

  /** Reads all maps. */
  public ImageUsage usage() throws IOException {
    AtomicReference<ImageUsage> sum = new AtomicReference<>(ImageUsage.NONE);
    forEachSection(
        (_, entry) -> sum.accumulateAndGet(ImageUsage.of(ref.id(), entry), ImageUsage::plus));
    return sum.get();
  }

  /** Reads the link count of every section. */
  SharedSpace measureSharedSpace() throws IOException {
    AtomicReference<SharedSpace> sum = new AtomicReference<>(SharedSpace.NONE);
    forEachSection((section, entry) ->
        sum.accumulateAndGet(
            SharedSpace.ofFile(entry.fullFileBytes(), linkCount(section, entry)),
            SharedSpace::plus));
    return sum.get();
  }

  /** Whether another image links the section or its base. */
  boolean isShared(long section, SectionMap.Entry entry) throws IOException {
    return !entry.isHole() && linkCount(section, entry) > 1;
  }

  private int linkCount(long section, SectionMap.Entry entry) throws IOException {
    try {
      return directory.linkCount(fullFileName(section, entry.baseId()));
    } catch (NoSuchFileException e) {
      return 0;
    }
  }

  /** The numbers of the matching sections that have files. */
  BitSet findSections(Predicate<SectionMap.Entry> filter) throws IOException {
    BitSet sections = new BitSet();
    forEachSection((section, entry) -> sections.set(Math.toIntExact(section), filter.test(entry)));
    return sections;
  }

  // ---- sections

  /**
   * Opens a section that the map lists, with its base if that is usable.
   *
   * @throws CorruptImageException if its file is missing, has no intact table, is outdated, or was
   *     written for another place
   */
  Section openSection(long number, SectionMap.Entry listed, Scratch scratch) throws IOException {
    Predicate<SectionTable> isCurrent =
        table ->
            table.imageId() == ref.id()
                && table.number() == number
                && table.version() >= listed.version();
    SectionFile file =
        SectionFile.open(directory, sectionName(number), listed.fileBytes(), isCurrent, scratch)
            .orElseThrow(() -> unusableSection(number));
    if (!file.table().isPatch()) return new Section(file, Optional.empty());
    try {
      long baseId = file.table().baseId();
      return new Section(
          file,
          openBase(number, baseId, baseId == listed.baseId() ? listed.baseBytes() : 0, scratch));
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /**
   * Opens a base through this image's own link.
   *
   * @param expectedEnd 0 if unknown
   */
  Optional<SectionFile> openBase(long number, long baseId, long expectedEnd, Scratch scratch)
      throws IOException {
    return SectionFile.open(
        directory,
        baseName(number, baseId),
        expectedEnd,
        table -> table.fileId() == baseId,
        scratch);
  }

  CorruptImageException unusableSection(long number) {
    return new CorruptImageException(
        number * ImageRef.SECTION_BYTES,
        "section %s in %s is missing, damaged or outdated"
            .formatted(sectionName(number), directory.description()));
  }

  /** Whether the section's file exists and has at least this size. */
  private boolean hasFile(long section, long bytesMin) throws IOException {
    try {
      return directory.sizeBytes(sectionName(section)) >= bytesMin;
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /**
   * Checks that no file of a partial image is missing or truncated.
   *
   * @throws CorruptImageException if the transfer cannot be resumed
   */
  public void requireResumable() throws IOException {
    forEachSection((section, entry) -> {
      if (!hasFile(section, entry.fileBytes())) throw unusableSection(section);
    });
  }

  /** Deletes the sections that an interrupted backup had begun after its last checkpoint. */
  void deleteUnlistedSections() throws IOException {
    repairMaps(); // Otherwise, a copy that is unreadable only for now could list a deleted section.
    BitSet listed = new BitSet();
    forEachSection((section, _) -> listed.set(Math.toIntExact(section)));
    directory.scan(name -> {
      if (name.matches("\\d{6,9}") && !listed.get(Integer.parseInt(name))) directory.delete(name);
    });
    directory.sync();
  }

  // ---- all images of a volume

  /**
   * Quarantines the files by renaming them, so that they are no longer treated as an image. An
   * operator may examine or delete them.
   */
  static void quarantine(Directory volume, long serial) throws IOException {
    for (String name : List.of(directoryName(serial), ImageNoteFile.name(serial))) {
      if (!volume.exists(name)) continue;
      // A heal that is repeated after a crash has created the directory again.
      String target = "lost-" + name;
      for (int copy = 2; volume.exists(target); copy++) target = "lost-%d-%s".formatted(copy, name);
      volume.rename(name, target);
      LOG.warn(
          "{} in {} was quarantined because it is not part of a complete image",
          name,
          volume.description());
    }
    volume.sync();
  }

  /** The directories and notes of images in a volume's directory, with their serial numbers. */
  public static SortedMap<String, Long> listSerials(Directory volume) throws IOException {
    SortedMap<String, Long> serials = new TreeMap<>();
    for (String name : volume.list()) {
      Matcher image = NAME.matcher(name);
      if (image.lookingAt()) serials.put(name, Long.parseLong(image.group(1)));
    }
    return serials;
  }
}
