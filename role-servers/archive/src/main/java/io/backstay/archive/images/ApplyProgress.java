package io.backstay.archive.images;

import io.backstay.model.Cut;
import java.util.Objects;

/**
 * The progress of applying diffs to an image. Until this finishes, the image may hold old or new
 * data wherever the diffs change it, so readers take those bytes from the diffs.
 *
 * <p>Data before {@code doneBytes} is complete, including its checksums. Data between {@code
 * doneBytes} and {@code begunBytes} may be partly changed. Data after that is unchanged.
 *
 * @param to the clean cut that the image will represent
 * @param sizeBytes size of the volume at that cut
 * @param diffs number of diffs
 * @param pointsDestroyed number of points that were destroyed by this apply
 */
public record ApplyProgress(
    Cut to, long sizeBytes, int diffs, int pointsDestroyed, long doneBytes, long begunBytes) {
  public ApplyProgress {
    Objects.requireNonNull(to, "to");
    if (doneBytes < 0 || doneBytes > begunBytes)
      throw new IllegalArgumentException(
          "invalid apply progress: %d bytes done, %d started".formatted(doneBytes, begunBytes));
  }

  public ApplyProgress withProgress(long newDoneBytes, long newBegunBytes) {
    return new ApplyProgress(to, sizeBytes, diffs, pointsDestroyed, newDoneBytes, newBegunBytes);
  }
}
