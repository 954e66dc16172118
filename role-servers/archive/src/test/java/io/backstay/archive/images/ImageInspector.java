package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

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
