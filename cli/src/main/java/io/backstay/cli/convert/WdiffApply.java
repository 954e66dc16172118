package io.backstay.cli.convert;

import io.backstay.diff.DiffApply;
import io.backstay.diff.DiffMerge;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes wdiffs to an image. All wdiffs are read and verified before the first byte is written, so
 * that a damaged wdiff leaves the image unchanged.
 */
final class WdiffApply {
  private static final int ADVANCE_EVERY = 4096;

  private final BlockDevice image;
  private final List<Path> oldestFirst;
  private final ProgressListener advance;
  private long stretches;
  private long bytesWritten;
  private long bytesZeroed;

  /**
   * The result.
   *
   * @param bytesWritten bytes of data
   * @param bytesZeroed bytes of zeroes and discards
   */
  record Done(String image, int wdiffs, long stretches, long bytesWritten, long bytesZeroed) {}

  private WdiffApply(BlockDevice image, List<Path> oldestFirst, ProgressListener advance) {
    this.image = image;
    this.oldestFirst = oldestFirst;
    this.advance = advance;
  }

  /**
   * Applies the wdiffs. The changes are durable when this returns. An interrupted call can be
   * repeated.
   *
   * @throws io.backstay.wdiff.MalformedDiffException if a wdiff is damaged; the image is unchanged
   * @throws RefusedException if a wdiff is missing, or extends beyond the end of the image
   */
  static Done apply(
      String name, BlockDevice image, List<Path> oldestFirst, ProgressListener advance)
      throws IOException, RefusedException {
    return new WdiffApply(image, oldestFirst, advance).run(name);
  }

  private Done run(String name) throws IOException, RefusedException {
    long total = 0;
    for (List<Path> group : groups()) total += check(name, group);
    DiffApply apply = new DiffApply(image);
    for (List<Path> group : groups()) write(name, group, apply, total);
    image.flush();
    return new Done(name, oldestFirst.size(), stretches, bytesWritten, bytesZeroed);
  }

  private List<List<Path>> groups() {
    List<List<Path>> groups = new ArrayList<>();
    for (int from = 0; from < oldestFirst.size(); from += MergeQueue.MERGED_AT_ONCE)
      groups.add(
          oldestFirst.subList(
              from, Math.min(oldestFirst.size(), from + MergeQueue.MERGED_AT_ONCE)));
    return groups;
  }

  /** Decompresses all data once, and returns how many bytes will be written. */
  private long check(String name, List<Path> group) throws IOException, RefusedException {
    long bytes = 0;
    long end = 0;
    long passed = 0;
    try (DiffMerge diffs = WdiffMerge.open(group)) {
      while (diffs.next()) {
        if (diffs.kind() == Kind.NORMAL) diffs.raw();
        bytes += (long) diffs.sectors() * LogLayout.SECTOR_BYTES;
        end = (diffs.offsetSectors() + diffs.sectors()) * LogLayout.SECTOR_BYTES;
        if (++passed % ADVANCE_EVERY == 0) advance.at("comparing the wdiffs", bytes, 0);
      }
    }
    if (end > image.sizeBytes())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.TOO_SMALL,
                  "the wdiffs belong to a volume that is larger than the image")
              .found(
                  "the wdiffs extend to byte %d, but %s is only %d bytes long"
                      .formatted(end, name, image.sizeBytes()))
              .next("enlarge the image: truncate -s %d %s".formatted(end, name)));
    return bytes;
  }

  private void write(String name, List<Path> group, DiffApply apply, long total)
      throws IOException, RefusedException {
    try (DiffMerge diffs = WdiffMerge.open(group)) {
      while (diffs.next()) {
        apply.writeCurrent(diffs);
        long bytes = (long) diffs.sectors() * LogLayout.SECTOR_BYTES;
        if (diffs.kind() == Kind.NORMAL) bytesWritten += bytes;
        else bytesZeroed += bytes;
        if (++stretches % ADVANCE_EVERY == 0)
          advance.at("writing " + name, bytesWritten + bytesZeroed, total);
      }
      apply.finish();
    }
  }
}
