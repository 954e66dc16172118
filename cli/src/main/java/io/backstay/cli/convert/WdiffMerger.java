package io.backstay.cli.convert;

import io.backstay.diff.DiffExtentReader;
import io.backstay.diff.MergingDiffReader;
import io.backstay.model.BackstayException;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Merges several wdiffs into one. Where they overlap, the newest data wins. */
public final class WdiffMerger {
  private WdiffMerger() {}

  /**
   * The result.
   *
   * @param inputs number of merged wdiffs
   * @param uuid uuid of the newest wdiff
   * @param extents number of records in the result
   */
  public record Result(
      String file,
      String format,
      String compression,
      SessionUuid uuid,
      int inputs,
      long extents,
      long fileBytes) {}

  /**
   * @throws io.backstay.wdiff.MalformedDiffException if an input is damaged; in that case no file
   *     is created
   * @throws BackstayException if an input is missing, or the new file already exists
   */
  public static Result merge(
      List<Path> oldestFirst, Path to, DiffEncoder encoder, ProgressListener progress)
      throws IOException, BackstayException {
    try (AtomicOutputFile file = AtomicOutputFile.create(to)) {
      SessionUuid uuid = uuidOf(oldestFirst.getLast());
      try (TieredMerger runs = new TieredMerger(file, encoder, uuid);
          MergingDiffReader merge = open(oldestFirst, runs)) {
        ProgressReportingMerge merging =
            new ProgressReportingMerge(merge, "writing " + to, progress);
        long fileBytes = encoder.write(file, uuid, merging::writeTo);
        file.publish();
        return new Result(
            to.toString(),
            encoder.format().name().toLowerCase(Locale.ROOT),
            encoder.compression().toString(),
            uuid,
            oldestFirst.size(),
            merging.extents(),
            fileBytes);
      }
    }
  }

  private static SessionUuid uuidOf(Path file) throws IOException, BackstayException {
    try (DiffExtentReader source = WdiffOpener.open(file)) {
      return source.sessionUuid();
    }
  }

  /** Merges all inputs, in several passes if there are too many to open at once. */
  private static MergingDiffReader open(List<Path> oldestFirst, TieredMerger runs)
      throws IOException, BackstayException {
    if (oldestFirst.size() <= TieredMerger.FAN_IN) return open(oldestFirst);
    for (int from = 0; from < oldestFirst.size(); from += TieredMerger.FAN_IN) {
      int end = Math.min(oldestFirst.size(), from + TieredMerger.FAN_IN);
      try (MergingDiffReader group = open(oldestFirst.subList(from, end))) {
        runs.add(group::writeTo);
      }
    }
    return runs.openMerged();
  }

  static MergingDiffReader open(List<Path> oldestFirst) throws IOException, BackstayException {
    List<DiffExtentReader> sources = new ArrayList<>();
    try {
      for (Path file : oldestFirst) sources.add(WdiffOpener.open(file));
    } catch (IOException | BackstayException e) {
      for (DiffExtentReader source : sources) source.close();
      throw e;
    }
    return new MergingDiffReader(sources);
  }
}
