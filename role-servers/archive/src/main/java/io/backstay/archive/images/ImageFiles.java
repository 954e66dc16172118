package io.backstay.archive.images;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of an image in its volume's directory: the sparse {@code image-SERIAL.raw}, which is
 * readable without Backstay, and the {@link ImageSidecar}, which consists of {@code
 * image-SERIAL.sums} and a copy. A complete image also has an {@link ImageNoteFile}.
 */
public record ImageFiles(BlockDevice image, ImageSidecar sidecar, long sizeBytes)
    implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(ImageFiles.class);
  private static final String TEMPORARY = ".tmp";
  private static final int COPIED_BYTES = 64 << 10;
  private static final Pattern NAME = Pattern.compile("image-(\\d{6,18})\\.");

  public static String rawFileName(long serial) {
    return "image-%06d.raw".formatted(serial);
  }

  private static String sumsFileName(long serial) {
    return "image-%06d.sums".formatted(serial);
  }

  private static String copy(long serial) {
    return sumsFileName(serial) + "-copy";
  }

  /** Creates both files, empty. Their names are durable when this returns. */
  public static ImageFiles create(Directory directory, long serial, long sizeBytes)
      throws IOException {
    BlockDevice image = directory.createDevice(rawFileName(serial), sizeBytes);
    try {
      long sumsBytes = ImageSidecar.sizeBytes(sizeBytes);
      ImageSidecar sidecar =
          ImageSidecar.format(
              new ImageSidecar.FilePair(
                  directory.withReserveAccess().createDevice(sumsFileName(serial), sumsBytes),
                  directory.withReserveAccess().createDevice(copy(serial), sumsBytes)),
              sizeBytes);
      image.flush();
      sidecar.flush();
      directory.sync();
      return new ImageFiles(image, sidecar, sizeBytes);
    } catch (IOException | RuntimeException e) {
      image.close();
      throw e;
    }
  }

  public static ImageFiles open(Directory directory, long serial, long sizeBytes)
      throws IOException {
    return open(directory, serial, sizeBytes, sizeBytes);
  }

  /**
   * @param grownBytes the target size of an unfinished apply; the file may have any size up to this
   *     value
   */
  public static ImageFiles open(Directory directory, long serial, long sizeBytes, long grownBytes)
      throws IOException {
    BlockDevice image = open(directory, rawFileName(serial));
    try {
      if (image.sizeBytes() < sizeBytes || image.sizeBytes() > grownBytes) {
        throw new CorruptImageException(
            0,
            "%s in %s has %d bytes, but its restore point specifies %d"
                .formatted(
                    rawFileName(serial), directory.description(), image.sizeBytes(), sizeBytes));
      }
      restoreSums(directory, serial, sizeBytes, grownBytes);
      ImageSidecar.FilePair sums =
          new ImageSidecar.FilePair(
              open(directory.withReserveAccess(), sumsFileName(serial)),
              open(directory.withReserveAccess(), copy(serial)));
      return new ImageFiles(image, ImageSidecar.open(sums, sizeBytes, grownBytes), sizeBytes);
    } catch (IOException | RuntimeException e) {
      image.close();
      throw e;
    }
  }

  /** If one checksum file is missing, truncated or has no header, restores it from the other. */
  private static void restoreSums(Directory directory, long serial, long sizeBytes, long grownBytes)
      throws IOException {
    Optional<IOException> first = damage(directory, sumsFileName(serial), sizeBytes, grownBytes);
    Optional<IOException> copy = damage(directory, copy(serial), sizeBytes, grownBytes);
    if (first.isPresent() && copy.isPresent()) throw first.get();
    if (first.isPresent()) copy(directory, copy(serial), sumsFileName(serial));
    if (copy.isPresent()) copy(directory, sumsFileName(serial), copy(serial));
  }

  private static Optional<IOException> damage(
      Directory directory, String name, long sizeBytes, long grownBytes) {
    try (BlockDevice device = open(directory, name)) {
      ImageSidecar.requireValidHeader(device, sizeBytes, grownBytes);
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(e);
    }
  }

  private static void copy(Directory directory, String from, String to) throws IOException {
    LOG.warn("{} in {} is damaged and will be replaced by {}", to, directory.description(), from);
    String temporary = to + TEMPORARY;
    ByteBuffer buffer = BufferPool.allocateAligned(COPIED_BYTES);
    try (BlockDevice source = directory.openDevice(from);
        BlockDevice target = directory.createDevice(temporary, source.sizeBytes())) {
      for (long at = 0; (at = source.nextDataOffset(at)) < source.sizeBytes(); ) {
        int length = (int) Math.min(buffer.capacity(), source.sizeBytes() - at);
        source.read(at, buffer.clear().limit(length));
        target.write(at, withoutEmptyPages(buffer.flip()));
        at += length;
      }
      target.flush();
    }
    directory.rename(temporary, to);
    directory.sync();
  }

  /** Drops trailing pages of zeroes, so that the copy is as sparse as its source. */
  private static ByteBuffer withoutEmptyPages(ByteBuffer bytes) {
    int used = bytes.limit();
    while (used > 0 && bytes.get(used - 1) == 0) used--;
    int pages = Math.ceilDiv(used, SidecarSlots.PAGE_BYTES);
    return bytes.limit(Math.min(bytes.limit(), pages * SidecarSlots.PAGE_BYTES));
  }

  /**
   * @throws CorruptImageException if a file of the image is missing or truncated
   */
  public static void requireComplete(Directory directory, ImageRecord image) throws IOException {
    long sizeBytes = image.point().sizeBytes();
    long grown = image.applying().map(ApplyProgress::sizeBytes).orElse(sizeBytes);
    open(directory, image.serial(), sizeBytes, grown).close();
  }

  /**
   * Creates the missing files. The image is treated as lost, even after a crash, until all its
   * checksums exist and {@link ImageSidecar#endHealing} is called.
   */
  public static ImageFiles openToHeal(Directory directory, long serial, long sizeBytes)
      throws IOException {
    ImageSidecar.FilePair sums =
        new ImageSidecar.FilePair(
            openOrCreate(directory, sumsFileName(serial), ImageSidecar.HEADER_BYTES),
            openOrCreate(directory, copy(serial), ImageSidecar.HEADER_BYTES));
    ImageSidecar sidecar = ImageSidecar.beginHealing(sums, sizeBytes);
    try {
      BlockDevice image = openOrCreate(directory, rawFileName(serial), sizeBytes);
      directory.sync();
      return new ImageFiles(image, sidecar, sizeBytes);
    } catch (IOException | RuntimeException e) {
      sidecar.close();
      throw e;
    }
  }

  private static BlockDevice openOrCreate(Directory directory, String name, long sizeBytes)
      throws IOException {
    if (!directory.exists(name)) return directory.createDevice(name, sizeBytes);
    BlockDevice device = directory.openDevice(name);
    if (device.sizeBytes() < sizeBytes) device.extend(sizeBytes);
    return device;
  }

  private static BlockDevice open(Directory directory, String name) throws IOException {
    try {
      return directory.openDevice(name);
    } catch (NoSuchFileException e) {
      throw new CorruptImageException(0, e.getMessage());
    }
  }

  private static List<String> names(long serial) {
    return List.of(
        rawFileName(serial), sumsFileName(serial), copy(serial), ImageNoteFile.name(serial));
  }

  /**
   * Quarantines the files by renaming them, so that they are no longer treated as an image. An
   * operator may examine or delete them.
   */
  public static void quarantine(Directory directory, long serial) throws IOException {
    for (String name : names(serial)) {
      if (!directory.exists(name)) continue;
      directory.rename(name, "lost-" + name);
      LOG.warn(
          "{} in {} was quarantined because it is not part of a complete image",
          name,
          directory.description());
    }
    directory.sync();
  }

  /** The serial numbers of all image files in the directory. */
  public static Set<Long> listSerials(Directory directory) throws IOException {
    Set<Long> serials = new HashSet<>();
    for (String name : directory.list()) {
      Matcher image = NAME.matcher(name);
      if (image.lookingAt()) serials.add(Long.parseLong(image.group(1)));
    }
    return serials;
  }

  /**
   * Deletes image files that are not in the metadata, and returns their names.
   *
   * <p>Files with the next serial number or higher are kept. Such files may belong to a backup that
   * started after the metadata was read, because a backup creates its files before recording them
   * in the metadata.
   */
  public static List<String> deleteOrphans(Directory directory, ArchiveVolumeMetadata volume)
      throws IOException {
    Set<Long> named = new HashSet<>();
    volume.images().forEach(image -> named.add(image.serial()));
    volume.partial().ifPresent(partial -> named.add(partial.serial()));
    List<String> deleted = new ArrayList<>();
    for (String name : directory.list()) {
      Matcher image = NAME.matcher(name);
      if (!image.lookingAt()) continue;
      long serial = Long.parseLong(image.group(1));
      if (serial >= volume.nextSerial() || named.contains(serial)) continue;
      directory.delete(name);
      deleted.add(name);
    }
    if (!deleted.isEmpty()) directory.sync();
    return deleted;
  }

  @Override
  public void close() throws IOException {
    try (image) {
      sidecar.close();
    }
  }
}
