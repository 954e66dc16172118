package io.backstay.archive.bucket;

import io.backstay.archive.images.RetentionPolicyHistory;
import io.backstay.bucket.SeriesName;
import io.backstay.model.RetentionPolicy;
import java.time.Instant;
import java.util.Optional;

/**
 * What the archive remembers about a series apart from its uploads.
 *
 * @param createdVersion the volume's first record version
 * @param history the group's history in which the series is written
 * @param policy the copy's own retention policy
 * @param uploaded when an upload last ended with all points in the bucket
 * @param verified when a verification or a drill last succeeded
 */
record SeriesState(
    SeriesName name,
    String volume,
    long createdVersion,
    String history,
    Optional<RetentionPolicy> policy,
    RetentionPolicyHistory policies,
    Optional<Instant> uploaded,
    Optional<Instant> verified) {
  static SeriesState initial(SeriesName name, String volume, long createdVersion, String history) {
    return new SeriesState(
        name,
        volume,
        createdVersion,
        history,
        Optional.empty(),
        RetentionPolicyHistory.NONE,
        Optional.empty(),
        Optional.empty());
  }

  /** The own policy, or else the shared policy of the last retention run. */
  Optional<RetentionPolicy> effectivePolicy() {
    return policy.or(policies::shared);
  }

  SeriesState withPolicy(Optional<RetentionPolicy> own, Instant now) {
    return new SeriesState(
        name,
        volume,
        createdVersion,
        history,
        own,
        policies.withOwnPolicy(policy, own, now),
        uploaded,
        verified);
  }

  /** Notes a shared policy, unless the copy has a policy of its own. */
  SeriesState withSharedPolicy(RetentionPolicy shared, Instant now) {
    if (policy.isPresent()) return this;
    return new SeriesState(
        name,
        volume,
        createdVersion,
        history,
        policy,
        policies.withSharedPolicy(shared, now),
        uploaded,
        verified);
  }

  SeriesState withUploadTime(Instant now) {
    return new SeriesState(
        name, volume, createdVersion, history, policy, policies, Optional.of(now), verified);
  }

  SeriesState withVerifyTime(Instant now) {
    return new SeriesState(
        name, volume, createdVersion, history, policy, policies, uploaded, Optional.of(now));
  }
}
