package io.backstay.archive.bucket;

import io.backstay.archive.images.PolicyHistory;
import io.backstay.bucket.SeriesName;
import io.backstay.model.RetentionPolicy;
import java.time.Instant;
import java.util.Optional;

/**
 * What the archive remembers about a series apart from its uploads.
 *
 * @param born the volume's first record version (rule R0)
 * @param history the group's history in which the series is written
 * @param policy the copy's own retention policy
 * @param uploaded when an upload last ended with all points in the bucket
 * @param verified when a verification or a drill last succeeded
 */
record SeriesState(
    SeriesName name,
    String volume,
    long born,
    String history,
    Optional<RetentionPolicy> policy,
    PolicyHistory policies,
    Optional<Instant> uploaded,
    Optional<Instant> verified) {
  static SeriesState begin(SeriesName name, String volume, long born, String history) {
    return new SeriesState(
        name,
        volume,
        born,
        history,
        Optional.empty(),
        PolicyHistory.NONE,
        Optional.empty(),
        Optional.empty());
  }

  /** The own policy, or else the shared policy of the last retention run. */
  Optional<RetentionPolicy> inEffect() {
    return policy.or(policies::shared);
  }

  SeriesState keeping(Optional<RetentionPolicy> own, Instant now) {
    return new SeriesState(
        name, volume, born, history, own, policies.set(policy, own, now), uploaded, verified);
  }

  /** Notes a shared policy, unless the copy has a policy of its own. */
  SeriesState sharing(RetentionPolicy shared, Instant now) {
    if (policy.isPresent()) return this;
    return new SeriesState(
        name, volume, born, history, policy, policies.sharing(shared, now), uploaded, verified);
  }

  SeriesState uploadedAt(Instant now) {
    return new SeriesState(
        name, volume, born, history, policy, policies, Optional.of(now), verified);
  }

  SeriesState verifiedAt(Instant now) {
    return new SeriesState(
        name, volume, born, history, policy, policies, uploaded, Optional.of(now));
  }
}
