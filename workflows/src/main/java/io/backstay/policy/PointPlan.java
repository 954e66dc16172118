package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/**
 * The archive and the point that a run reads or keeps.
 *
 * @param gap present if a time was requested (rule M4)
 * @param bucket present if the archive reads the point from a bucket
 */
public record PointPlan(
    Head head,
    String volume,
    String archive,
    long gid,
    long sizeBytes,
    Instant pointTime,
    Optional<ChosenPoint.Gap> gap,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<BucketUse> bucket)
    implements Plan.Kept {
  public static PointPlan of(Head head, String volume, String archive, ChosenPoint chosen) {
    Point point = chosen.point();
    return new PointPlan(
        head,
        volume,
        archive,
        point.gid(),
        point.sizeBytes(),
        point.time(),
        chosen.gap(),
        Optional.empty());
  }

  public PointPlan in(BucketUse use) {
    return new PointPlan(head, volume, archive, gid, sizeBytes, pointTime, gap, Optional.of(use));
  }

  /** The copy that the user named: the bucket, or else the archive. */
  public String copy() {
    return bucket.map(BucketUse::name).orElse(archive);
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String words() {
    return "gid %d of %s%s, %s, on %s"
            .formatted(gid, volume, ChosenPoint.words(gap), Plan.bytes(sizeBytes), archive)
        + bucket.map(use -> " " + use.words()).orElse("");
  }
}
