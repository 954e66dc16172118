package io.backstay.cli.convert;

import io.backstay.diff.DiffWriter;
import io.backstay.diff.MergingDiffReader;
import java.io.IOException;

/** A merge that reports how much it has written. */
final class ProgressReportingMerge {
  private static final int PROGRESS_INTERVAL = 4096;

  private final MergingDiffReader merge;
  private final String step;
  private final ProgressListener progress;
  private long extents;

  ProgressReportingMerge(MergingDiffReader merge, String step, ProgressListener progress) {
    this.merge = merge;
    this.step = step;
    this.progress = progress;
  }

  void writeTo(DiffWriter out) throws IOException {
    while (merge.next()) {
      merge.writeCurrentTo(out);
      extents++;
      if (extents % PROGRESS_INTERVAL == 0) progress.onProgress(step, out.bytesWritten(), 0);
    }
  }

  long extents() {
    return extents;
  }
}
