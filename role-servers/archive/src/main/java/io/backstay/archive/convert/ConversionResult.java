package io.backstay.archive.convert;

import java.util.List;

/**
 * The files that were written. Their names are relative to the directory.
 *
 * @param fromNotes whether the metadata was unusable, so that the images' notes were used
 * @param wdiffs number of files in the subdirectory {@code diffs}
 * @param dataBytes bytes written, without holes
 * @param damage the first 1000 damaged places
 */
public record ConversionResult(
    String volume,
    String directory,
    boolean fromNotes,
    List<String> images,
    int wdiffs,
    long dataBytes,
    List<Chain> chains,
    List<Damage> damage) {
  /**
   * An image and the wdiffs that follow it. An image has several chains if its history branches.
   *
   * @param orderFile lists the wdiffs in the order in which to apply them. Each line has four
   *     fields, separated by tabs: the file, the gid of the resulting point or "-" if there is
   *     none, the volume's size in bytes, and the time
   * @param wdiffsToOldest number of wdiffs to apply to reach the oldest point; 0 if the image is
   *     that point
   * @param wdiffs number of wdiffs to apply to reach the newest point
   * @param sizeBytes size of the volume at the newest point
   */
  public record Chain(
      String image,
      String orderFile,
      long oldestGid,
      int wdiffsToOldest,
      long newestGid,
      int wdiffs,
      long sizeBytes) {}

  /**
   * Bytes that could not be read, and are zero in the output.
   *
   * @param lengthBytes 0 if the file is affected as a whole
   */
  public record Damage(String file, long offset, long lengthBytes, String reason) {}
}
