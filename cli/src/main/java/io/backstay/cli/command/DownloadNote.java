package io.backstay.cli.command;

import io.backstay.cli.terminal.Quantity;
import io.backstay.model.RefusedException;
import io.backstay.workflow.core.WhichPoint;
import java.io.IOException;

/**
 * Says how much a run will download before it starts, since a store may charge for it (rule Q7).
 */
public record DownloadNote(Shell shell) {
  /**
   * Says nothing unless {@code copy} names a bucket.
   *
   * @param copy the value of --archive; may be null
   * @throws RefusedException if the bucket has no such point, as the run would
   */
  public void before(String volume, String copy, WhichPoint which)
      throws RefusedException, IOException, InterruptedException {
    if (copy == null) return;
    shell
        .client()
        .points()
        .findInBucket(volume, which, copy)
        .ifPresent(point ->
            shell.note(
                "gid %d of %s (%s) is a download of %s from %s"
                    .formatted(
                        point.gid(),
                        volume,
                        Quantity.time(point.time()),
                        Quantity.bytes(point.storedBytes()),
                        copy)));
  }
}
