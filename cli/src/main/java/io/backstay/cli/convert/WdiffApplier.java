package io.backstay.cli.convert;

import io.backstay.diff.DiffApplier;
import io.backstay.diff.MergingDiffReader;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.BlockDevice;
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
final class WdiffApplier {
  private static final int PROGRESS_INTERVAL = 4096;

  private final BlockDevice image;
  private final List<Path> oldestFirst;
  private final ProgressListener progress;
  private long extents;
  private long bytesWritten;
  private long bytesZeroed;

  /**
   * The result.
   *
   * @param bytesWritten bytes of data
   * @param bytesZeroed bytes of zeroes and discards
   */
  record Result(String image, int wdiffs, long extents, long bytesWritten, long bytesZeroed) {}

  private WdiffApplier(BlockDevice image, List<Path> oldestFirst, ProgressListener progress) {
    this.image = image;
    this.oldestFirst = oldestFirst;
    this.progress = progress;
  }

  /**
   * Applies the wdiffs. The changes are durable when this returns. An interrupted call can be
   * repeated.
   *
   * @throws io.backstay.wdiff.MalformedDiffException if a wdiff is damaged; the image is unchanged
   * @throws BackstayException if a wdiff is missing, or extends beyond the end of the image
   */
  static Result apply(
      String name, BlockDevice image, List<Path> oldestFirst, ProgressListener progress)
      throws IOException, BackstayException {
    return new WdiffApplier(image, oldestFirst, progress).run(name);
  }

  private Result run(String name) throws IOException, BackstayException {
    long total = 0;
    for (List<Path> group : groups()) total += check(name, group);
    DiffApplier apply = new DiffApplier(image);
    for (List<Path> group : groups()) write(name, group, apply, total);
    image.flush();
    return new Result(name, oldestFirst.size(), extents, bytesWritten, bytesZeroed);
  }

  private List<List<Path>> groups() {
    List<List<Path>> groups = new ArrayList<>();
    for (int from = 0; from < oldestFirst.size(); from += TieredMerger.FAN_IN)
      groups.add(
          oldestFirst.subList(from, Math.min(oldestFirst.size(), from + TieredMerger.FAN_IN)));
    return groups;
  }

  /** Decompresses all data once, and returns how many bytes will be written. */
  private long check(String name, List<Path> group) throws IOException, BackstayException {
    long bytes = 0;
    long end = 0;
    long passed = 0;
    try (MergingDiffReader diffs = WdiffMerger.open(group)) {
      while (diffs.next()) {
        if (diffs.kind() == Kind.NORMAL) diffs.decompressedData();
        bytes += (long) diffs.extentLengthSectors() * LogLayout.SECTOR_BYTES;
        end = (diffs.offsetSectors() + diffs.extentLengthSectors()) * LogLayout.SECTOR_BYTES;
        if (++passed % PROGRESS_INTERVAL == 0)
          progress.onProgress("comparing the wdiffs", bytes, 0);
      }
    }
    if (end > image.sizeBytes())
      throw ErrorCode.TOO_SMALL
          .exception("the wdiffs belong to a volume that is larger than the image")
          .found(
              "the wdiffs extend to byte %d, but %s is only %d bytes long"
                  .formatted(end, name, image.sizeBytes()))
          .next("enlarge the image: truncate -s %d %s".formatted(end, name));
    return bytes;
  }

  private void write(String name, List<Path> group, DiffApplier apply, long total)
      throws IOException, BackstayException {
    try (MergingDiffReader diffs = WdiffMerger.open(group)) {
      while (diffs.next()) {
        apply.writeCurrentExtent(diffs);
        long bytes = (long) diffs.extentLengthSectors() * LogLayout.SECTOR_BYTES;
        if (diffs.kind() == Kind.NORMAL) bytesWritten += bytes;
        else bytesZeroed += bytes;
        if (++extents % PROGRESS_INTERVAL == 0)
          progress.onProgress("writing " + name, bytesWritten + bytesZeroed, total);
      }
      apply.finish();
    }
  }
}
