package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.images.ImageRecord;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;

/**
 * The files that make up a point's image.
 *
 * @param diffs the diffs after the image, oldest first; empty if the point needs only the image
 * @param sizeBytes size of the volume at that point
 */
public record PointRecipe(long gid, ImageRecord image, DiffList diffs, long sizeBytes) {
  /** The cut of the point. */
  public Cut endCut() {
    return diffs.isEmpty() ? image.base().end() : diffs.getLast().end();
  }

  /** The session of the point's cut. */
  public LogSession session() {
    return diffs.isEmpty() ? image.base().session() : diffs.getLast().session();
  }
}
