package io.backstay.archive.images;

import io.backstay.archive.repair.MetadataRebuilder;
import io.backstay.metadata.MetadataFile;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Describes an image in a file next to it ({@code image-SERIAL.note}). Lost volume metadata can be
 * rebuilt from these notes ({@link MetadataRebuilder}). When diffs are applied, the note is updated
 * before the image is first changed, and again before the diffs are deleted.
 */
public final class ImageNoteFile {
  private static final Pattern NAME = Pattern.compile("image-(\\d{6,18})\\.note");

  private ImageNoteFile() {}

  static String name(long serial) {
    return "image-%06d.note".formatted(serial);
  }

  /** The image's serial number, or empty if this is not a note's file name. */
  public static Optional<Long> parseSerial(String fileName) {
    Matcher name = NAME.matcher(fileName);
    return name.matches() ? Optional.of(Long.parseLong(name.group(1))) : Optional.empty();
  }

  /** The note is durable when this returns. An unreadable note is replaced. */
  public static void write(Directory directory, ImageRecord image) throws IOException {
    if (!isUpToDate(directory, image)) file(directory, image.serial()).writeDurably(noted(image));
  }

  /** Whether the note is readable and up to date. */
  public static boolean isUpToDate(Directory directory, ImageRecord image) {
    try {
      return read(directory, image.serial()).equals(Optional.of(noted(image)));
    } catch (IOException e) {
      return false;
    }
  }

  public static Optional<ImageRecord> read(Directory directory, long serial) throws IOException {
    return file(directory, serial).load();
  }

  private static MetadataFile<ImageRecord> file(Directory directory, long serial) {
    return new MetadataFile<>(directory, name(serial), ImageRecord.class);
  }

  /** The note does not record an apply's progress, so the whole image counts as partly changed. */
  private static ImageRecord noted(ImageRecord image) {
    return image.withApplyProgress(
        image.applying().map(applying -> applying.withProgress(0, applying.sizeBytes())));
  }
}
