package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/**
 * The archive and the point that a run reads or keeps.
 *
 * @param gap present if a time was requested
 * @param bucket present if the archive reads the point from a bucket
 */
public record PointPlan(
    Head head,
    String volume,
    String archive,
    long gid,
    long sizeBytes,
    Instant pointTime,
    Optional<ChosenPoint.GapToRequestedTime> gap,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<BucketDownloadEstimate> bucket)
    implements Plan.Persistent {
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

  public PointPlan withBucket(BucketDownloadEstimate use) {
    return new PointPlan(head, volume, archive, gid, sizeBytes, pointTime, gap, Optional.of(use));
  }

  /** The copy that the user named: the bucket, or else the archive. */
  public String bucketOrArchiveName() {
    return bucket.map(BucketDownloadEstimate::name).orElse(archive);
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String description() {
    return "gid %d of %s%s, %s, on %s"
            .formatted(
                gid, volume, ChosenPoint.description(gap), Plan.formatBytes(sizeBytes), archive)
        + bucket.map(use -> " " + use.description()).orElse("");
  }
}
