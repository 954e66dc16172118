package io.backstay.archive.intake;

import io.backstay.archive.images.Generations;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.model.Point;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;

/** Receives a point from another archive (rule R1). The point keeps its identity. */
final class ReplicaIntake extends LoggedIntake {
  private final Point point;

  ReplicaIntake(ArchiveParts at, Message.OpenImage open, ImageSource.Replica replica)
      throws IOException {
    super(at, open, replica.origin());
    this.point = replica.point();
  }

  /** Both transfers must be of the same point: no log exists to reconcile two points. */
  @Override
  boolean isExact(PartialImage old) throws IOException {
    return old.origin().orElseThrow().begin().equals(origin.begin()) && super.isExact(old);
  }

  @Override
  Point point(Generations base, long sizeBytes, long storedBytes, Point.Proof proof) {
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
