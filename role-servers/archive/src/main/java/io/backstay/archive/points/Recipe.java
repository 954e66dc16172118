package io.backstay.archive.points;

import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.images.Image;
import io.backstay.model.Cut;
import io.backstay.model.Session;

/**
 * The files that make up a point's image.
 *
 * @param diffs the diffs after the image, oldest first; empty if the point needs only the image
 * @param sizeBytes size of the volume at that point (rule L9)
 */
public record Recipe(long gid, Image image, Diffs diffs, long sizeBytes) {
  /** The cut of the point. */
  public Cut end() {
    return diffs.isEmpty() ? image.base().end() : diffs.getLast().end();
  }

  /** The session of the point's cut. */
  public Session session() {
    return diffs.isEmpty() ? image.base().session() : diffs.getLast().session();
  }
}
