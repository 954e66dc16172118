package io.backstay.archive.bucket;

import io.backstay.bucket.ChangeSource;
import io.backstay.model.BackstayException;
import io.backstay.model.Point;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The points of one volume at the archive, as an upload needs them. */
interface UploadSource {
  /** What a point is kept for. Each purpose keeps one point at a time. */
  enum HoldPurpose {
    /** The point that is being uploaded. */
    UPLOAD,
    /** The last uploaded point, from which the next diff starts. */
    BASE
  }

  /** The points with this gid or a higher one, oldest first. */
  List<Point> pointsFrom(long gid) throws IOException;

  /** Whether the archive has this very point, with the same gid and time. */
  default boolean contains(Point point) throws IOException {
    return pointsFrom(point.gid()).stream()
        .findFirst()
        .filter(existing -> existing.gid() == point.gid() && existing.time().equals(point.time()))
        .isPresent();
  }

  Message.ImageLogStart logOriginOf(Point point) throws IOException;

  /**
   * Opens the data to upload.
   *
   * @param base empty for a full image
   */
  ChangeSource openChanges(Optional<Point> base, Point point) throws BackstayException, IOException;

  /** Protects a point from the archive's own retention for some days. */
  void holdPoint(HoldPurpose purpose, Point point) throws IOException;

  void releaseHold(HoldPurpose purpose) throws IOException;
}
