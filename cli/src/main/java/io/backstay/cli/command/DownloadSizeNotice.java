package io.backstay.cli.command;

import io.backstay.cli.terminal.UnitFormat;
import io.backstay.model.BackstayException;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;

/** Says how much a run will download before it starts, since a store may charge for it. */
public final class DownloadSizeNotice {
  private final CliContext cliContext;

  public DownloadSizeNotice(CliContext cliContext) {
    this.cliContext = cliContext;
  }

  /**
   * Says nothing unless {@code copy} names a bucket.
   *
   * @param copy the value of --archive; may be null
   * @throws BackstayException if the bucket has no such point, as the run would
   */
  public void printEstimate(String volume, String copy, PointSelector which)
      throws BackstayException, IOException, InterruptedException {
    if (copy == null) return;
    cliContext
        .client()
        .points()
        .findInBucket(volume, which, copy)
        .ifPresent(point ->
            cliContext.printProgress(
                "gid %d of %s (%s) is a download of %s from %s"
                    .formatted(
                        point.gid(),
                        volume,
                        UnitFormat.time(point.time()),
                        UnitFormat.bytes(point.storedBytes()),
                        copy)));
  }
}
