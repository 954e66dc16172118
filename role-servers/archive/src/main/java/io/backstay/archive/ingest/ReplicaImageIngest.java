package io.backstay.archive.ingest;

import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.model.Point;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;

/** Receives a point from another archive. The point keeps its identity. */
final class ReplicaImageIngest extends LoggedImageIngest {
  private final Point point;

  ReplicaImageIngest(ArchiveContext archive, Message.OpenImage open, ImageSource.Replica replica)
      throws IOException {
    super(archive, open, replica.origin());
    this.point = replica.point();
  }

  /** Both transfers must be of the same point: no log exists to reconcile two points. */
  @Override
  boolean isStillValid(PartialImage old) throws IOException {
    return old.origin().orElseThrow().begin().equals(origin.begin()) && super.isStillValid(old);
  }

  @Override
  Point point(
      ImageCutInterval base, long sizeBytes, long storedBytes, Point.ConsistencyProof proof) {
    return new Point(
        point.gid(),
        point.time(),
        point.label(),
        base.snap().isClean(),
        sizeBytes,
        storedBytes,
        point.proof());
  }
}
