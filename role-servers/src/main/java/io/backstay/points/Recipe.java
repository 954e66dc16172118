package io.backstay.points;

import io.backstay.history.Diffs;
import io.backstay.images.Image;
import io.backstay.model.Cut;
import io.backstay.model.Session;

/**
 * The files from which the image of a point is read.
 *
 * @param diffs diffs after the image, oldest first; none if the image alone is the point
 * @param sizeBytes of the volume at that point (rule L9)
 */
public record Recipe(long gid, Image image, Diffs diffs, long sizeBytes) {
  /** The cut of the point. */
  public Cut end() {
    return diffs.isEmpty() ? image.base().end() : diffs.getLast().end();
  }

  /** The session of that cut. */
  public Session session() {
    return diffs.isEmpty() ? image.base().session() : diffs.getLast().session();
  }
}
