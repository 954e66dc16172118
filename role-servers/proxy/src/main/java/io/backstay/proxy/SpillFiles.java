package io.backstay.proxy;

import io.backstay.diff.BufferedDiffInput;
import io.backstay.diff.DiffExtentReader;
import io.backstay.diff.MergingDiffReader;
import io.backstay.diff.SortedDiffReader;
import io.backstay.proxy.IntervalConverter.ConvertedDiff;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Sorted parts of one interval, in temporary files next to the spool. The files are deleted on
 * close. Files left by a crash are deleted when the spool is opened.
 */
final class SpillFiles implements AutoCloseable {
  private final List<ConvertedDiff> runs = new ArrayList<>();

  boolean isEmpty() {
    return runs.isEmpty();
  }

  /** Adds a part that is newer than all others. */
  void add(ConvertedDiff run) {
    runs.add(run);
  }

  /** Merges all parts. Close the result before closing this object. */
  MergingDiffReader merge() throws IOException {
    List<DiffExtentReader> sources = new ArrayList<>();
    try {
      for (ConvertedDiff run : runs)
        sources.add(
            new SortedDiffReader(
                BufferedDiffInput.of(
                    "a part of an interval", run.draft().openFinishedForReading(), run.sidecar())));
    } catch (IOException e) {
      for (DiffExtentReader source : sources) source.close();
      throw e;
    }
    return new MergingDiffReader(sources);
  }

  @Override
  public void close() throws IOException {
    for (ConvertedDiff run : runs) run.close();
  }
}
