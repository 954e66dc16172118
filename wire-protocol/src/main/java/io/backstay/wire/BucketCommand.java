package io.backstay.wire;

import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import java.util.List;
import java.util.Optional;

/**
 * Quick commands to an archive about its buckets. All are idempotent. If the store is slow, the
 * archive refuses with {@code pending} and continues the work, so the caller should ask again.
 */
public sealed interface BucketCommand extends Command.ForBuckets {
  /**
   * Test whether a bucket works with these settings, and mark it as belonging to their key. The
   * archive does not store the settings. Answered by {@link Reply.Done}.
   */
  record ProbeAndClaimBucket(BucketSettings settings) implements BucketCommand {}

  /**
   * Find out which keys the copy at an address was made with. Answered by {@link
   * Reply.EncryptionKeyIds}.
   */
  record FindEncryptionKeyIds(BucketAddress address, Optional<BucketCredentials> credentials)
      implements BucketCommand {}

  /**
   * Replace the archive's list of buckets. Answered by {@link Reply.Done}.
   *
   * @param kit an encrypted recovery kit that contains these settings
   * @param kitDigest changes only if the kit's content or passphrase does. The encrypted bytes
   *     differ every time
   */
  record ConfigureBuckets(List<BucketSettings> buckets, Bytes kit, String kitDigest)
      implements BucketCommand {
    @Override
    public String toString() {
      return "use " + buckets;
    }
  }

  /**
   * Start the daily check of a bucket now. Answered at once by {@link Reply.Done}; the outcome
   * appears in the {@link BucketInfo}.
   *
   * @param acknowledge whether to stop reporting the objects that were hidden until now
   */
  record StartBucketContentCheck(String bucket, boolean acknowledge) implements BucketCommand {}

  /**
   * List a volume's points in a bucket, whichever archive uploaded them. Answered by {@link
   * Reply.Points}. A point's {@code storedBytes} is the amount that its restore downloads.
   */
  record ListBucketPoints(String bucket, Command.ListPoints list) implements BucketCommand {}

  /** Like {@link Command.PreviewRetention}, for the points that the archive has uploaded. */
  record PreviewBucketRetention(String bucket, Command.PreviewRetention plan)
      implements BucketCommand {}
}
