package io.backstay.policy;

import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/**
 * The archive and the point that a run reads or keeps.
 *
 * @param gap present if a time was requested (rule M4)
 */
public record PointPlan(
    Head head,
    String volume,
    String archive,
    long gid,
    long sizeBytes,
    Instant pointTime,
    Optional<ChosenPoint.Gap> gap)
    implements Plan.Kept {
  public static PointPlan of(Head head, String volume, String archive, ChosenPoint chosen) {
    Point point = chosen.point();
    return new PointPlan(
        head, volume, archive, point.gid(), point.sizeBytes(), point.time(), chosen.gap());
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return "gid %d of %s%s, %s, on %s"
        .formatted(gid, volume, ChosenPoint.words(gap), Plan.bytes(sizeBytes), archive);
  }
}
