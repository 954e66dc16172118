package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Reads and damages the files of images, bypassing their archive. Not thread-safe. */
public final class ImageInspector {
  public static final int TABLE_BYTES = SectionTable.SIZE_BYTES;

  private final Scratch scratch = new ScratchPool(1).acquire();

  /** A byte of a file in an image's directory. */
  public record Location(String file, long position) {}

  /**
   * Damages the block that contains this offset of the image. A second call undoes the damage.
   *
   * @param image the path of the image's directory
   */
  public static void flipBit(MemoryDisk disk, String image, long offset, int bit)
      throws IOException {
    Path path = Path.of(image);
    Directory volume = disk.directory(path.getParent().toString());
    long serial = ImageFiles.listSerials(volume).get(path.getFileName().toString());
    Location at =
        new ImageInspector()
            .locate(volume, serial, offset)
            .orElseThrow(() -> new AssertionError(image + " has a hole at " + offset));
    disk.flipBit(image + "/" + at.file(), at.position(), bit);
  }

  /** Damages one of the two copies of the table in the section file at this path. */
  public static void damageTable(MemoryDisk disk, String section, int copy) throws IOException {
    long end = disk.devices().examine(section).sizeBytes();
    disk.flipBit(section, end - (2L - copy) * TABLE_BYTES + 200, 1);
  }

  public static void damageBothTables(MemoryDisk disk, String section) throws IOException {
    for (int copy : List.of(0, 1)) damageTable(disk, section, copy);
  }

  /**
   * Where the byte at this offset is stored; empty for a hole. In a compressed frame, each of the
   * four blocks maps to its own byte of the magic number, so a change there damages them all.
   */
  public Optional<Location> locate(Directory volume, long serial, long offset) throws IOException {
    byte[] map = volume.child(ImageFiles.directoryName(serial)).read("map-0");
    long id = ByteBuffer.wrap(map).order(ByteOrder.LITTLE_ENDIAN).getLong(Long.BYTES);
    Optional<Section> opened = openSection(volume, new ImageRef(serial, id, offset + 1), offset);
    if (opened.isEmpty()) return Optional.empty();
    try (Section section = opened.get()) {
      SectionTable table = section.table();
      RangeEntry range = table.rangeAt(offset);
      int page = (int) (offset / Pages.BYTES % Pages.PER_RANGE);
      if (!Pages.ofBlocks(range.checksums().dataBlocks(), range.lengthBytes()).get(page))
        return Optional.empty();
      String file = ImageFiles.sectionName(table.number());
      if (!range.pages().get(page)) {
        file = ImageFiles.baseName(table.number(), table.baseId());
        range = section.base().orElseThrow().table().rangeAt(offset);
      }
      int frame = page / Pages.PER_FRAME;
      long inFrame =
          range.isRawFrame(frame)
              ? Pages.bytesBetween(range.pages(), frame * Pages.PER_FRAME, page)
                  + offset % Pages.BYTES
              : page % Pages.PER_FRAME / Pages.PER_BLOCK;
      return Optional.of(new Location(file, range.framePosition(frame) + inFrame));
    }
  }

  /**
   * Reads the range at this offset of a complete or partial image.
   *
   * @throws CorruptImageException if it is damaged
   */
  public byte[] readRange(Directory volume, ImageRef image, long offset) throws IOException {
    byte[] bytes = new byte[image.rangeBytes(offset)];
    Optional<Section> opened = openSection(volume, image, offset);
    if (opened.isEmpty()) return bytes;
    try (Section section = opened.get()) {
      int damaged = section.read(offset, Pages.ALL_BLOCKS, scratch.range(), scratch);
      if (damaged != 0) throw section.damageAt(offset, damaged);
      scratch.range().get(bytes);
      return bytes;
    }
  }

  /**
   * A section as it is on the disk.
   *
   * @param ownerId the image that its base, or else the section itself, was written for
   * @param fileSizes the sizes of its file and its base, by file id
   */
  public record StoredSection(long ownerId, int dataBytes, Map<Long, Long> fileSizes) {}

  /** Lists the sections of an idle image. Fails if a map is outdated or a file is left over. */
  public List<StoredSection> listSections(Directory volume, ImageRef image) throws IOException {
    ImageFiles files = ImageFiles.open(volume, image);
    List<StoredSection> sections = new ArrayList<>();
    Set<String> needed = new HashSet<>();
    for (long index = 0; index < files.mapCount(); index++)
      needed.addAll(SectionMap.fileNames(index));
    files.forEachSection((number, entry) -> {
      try (Section section = files.openSection(number, entry, scratch)) {
        assertThat(entry.withShareable(false))
            .as("section %d of %s", number, files.directory())
            .isEqualTo(section.toMapEntry());
        needed.add(ImageFiles.sectionName(number));
        needed.add(ImageFiles.fullFileName(number, entry.baseId()));
        Map<Long, Long> sizes = new HashMap<>(Map.of(section.table().fileId(), entry.fileBytes()));
        if (section.table().isPatch()) sizes.put(entry.baseId(), entry.baseBytes());
        sections.add(new StoredSection(entry.ownerId(), entry.dataBytes(), sizes));
      }
    });
    assertThat(files.directory().list()).as("%s", files.directory()).isSubsetOf(needed);
    return sections;
  }

  private Optional<Section> openSection(Directory volume, ImageRef image, long offset)
      throws IOException {
    ImageFiles files = ImageFiles.open(volume, image);
    long number = offset / ImageRef.SECTION_BYTES;
    SectionMap.Entry entry = files.readMap(number / SectionMap.SECTIONS).get(number);
    return entry.isHole()
        ? Optional.empty()
        : Optional.of(files.openSection(number, entry, scratch));
  }
}
