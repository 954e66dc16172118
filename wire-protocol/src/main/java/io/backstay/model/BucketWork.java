package io.backstay.model;

import java.util.Optional;

/**
 * Work that an archive does with a volume's copy in a bucket. The archive has the bucket's
 * credentials and key; the work names the bucket only.
 */
public sealed interface BucketWork extends Work.ForBucket {
  String bucket();

  @Override
  default OperationKind kind() {
    return OperationKind.BUCKET;
  }

  /**
   * Uploads the points that the bucket lacks. Results in {@link WorkResult.Replicated}.
   *
   * @param bytesPerSecondMax 0 for no limit
   * @param newestOnly whether to skip all points but the newest
   */
  record UploadPoints(String bucket, long bytesPerSecondMax, boolean newestOnly)
      implements BucketWork {}

  /**
   * Downloads one point and stores it as an image. Results in {@link WorkResult.Replicated}.
   *
   * @param bytesPerSecondMax 0 for no limit
   */
  record FetchPoint(String bucket, long gid, long bytesPerSecondMax) implements BucketWork {}

  /**
   * Downloads and authenticates all data of a point. Results in {@link WorkResult.Verified}, with
   * the downloaded bytes.
   */
  record VerifyBucketPoint(String bucket, long gid) implements BucketWork {}

  /**
   * Restores a point to a scratch file, and compares the file with the archive's own copy of the
   * point, if it has one. Results in {@link WorkResult.Drilled}.
   */
  record DrillBucketPoint(String bucket, long gid) implements BucketWork {}

  /** Like {@link Work.Retain}, for the points that this archive has uploaded. */
  record RetainInBucket(String bucket, Optional<SignedContent> shared) implements BucketWork {}

  /** Like {@link Work.SetRetention}, for the points that this archive uploads. */
  record SetBucketRetention(
      String bucket, Optional<RetentionPolicy> policy, Optional<SignedContent> grant)
      implements BucketWork {
    /** The target in the {@link Grant}. It names the bucket, so the grant covers no other copy. */
    public String grantTarget() {
      return bucket + ": " + new Work.SetRetention(policy, grant).grantTarget();
    }

    @Override
    public boolean isDestructive() {
      return true;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new SetBucketRetention(bucket, policy, given);
    }
  }
}
