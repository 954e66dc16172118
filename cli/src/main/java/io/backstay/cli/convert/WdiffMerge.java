package io.backstay.cli.convert;

import io.backstay.diff.DiffMerge;
import io.backstay.diff.DiffSource;
import io.backstay.model.RefusedException;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Merges several wdiffs into one. Where they overlap, the newest data wins. */
public final class WdiffMerge {
  private WdiffMerge() {}

  /**
   * The result.
   *
   * @param inputs number of merged wdiffs
   * @param uuid uuid of the newest wdiff
   * @param stretches number of records in the result
   */
  public record Made(
      String file,
      String format,
      String compression,
      SessionUuid uuid,
      int inputs,
      long stretches,
      long fileBytes) {}

  /**
   * @throws io.backstay.wdiff.MalformedDiffException if an input is damaged; in that case no file
   *     is created
   * @throws RefusedException if an input is missing, or the new file already exists
   */
  public static Made merge(List<Path> oldestFirst, Path to, DiffForm form, ProgressListener advance)
      throws IOException, RefusedException {
    try (NewFile file = NewFile.create(to)) {
      SessionUuid uuid = uuidOf(oldestFirst.getLast());
      try (MergeQueue runs = new MergeQueue(file, form, uuid);
          DiffMerge merge = open(oldestFirst, runs)) {
        Merging merging = new Merging(merge, "writing " + to, advance);
        long fileBytes = form.write(file, uuid, merging::writeTo);
        file.publish();
        return new Made(
            to.toString(),
            form.format().name().toLowerCase(Locale.ROOT),
            form.compression().toString(),
            uuid,
            oldestFirst.size(),
            merging.stretches(),
            fileBytes);
      }
    }
  }

  private static SessionUuid uuidOf(Path file) throws IOException, RefusedException {
    try (DiffSource source = DiffFile.open(file)) {
      return source.uuid();
    }
  }

  /** Merges all inputs, in several passes if there are too many to open at once. */
  private static DiffMerge open(List<Path> oldestFirst, MergeQueue runs)
      throws IOException, RefusedException {
    if (oldestFirst.size() <= MergeQueue.MERGED_AT_ONCE) return open(oldestFirst);
    for (int from = 0; from < oldestFirst.size(); from += MergeQueue.MERGED_AT_ONCE) {
      int end = Math.min(oldestFirst.size(), from + MergeQueue.MERGED_AT_ONCE);
      try (DiffMerge group = open(oldestFirst.subList(from, end))) {
        runs.add(group::writeTo);
      }
    }
    return runs.merged();
  }

  static DiffMerge open(List<Path> oldestFirst) throws IOException, RefusedException {
    List<DiffSource> sources = new ArrayList<>();
    try {
      for (Path file : oldestFirst) sources.add(DiffFile.open(file));
    } catch (IOException | RefusedException e) {
      for (DiffSource source : sources) source.close();
      throw e;
    }
    return new DiffMerge(sources);
  }
}
