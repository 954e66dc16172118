package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.LongPredicate;

/**
 * A retention policy that was replaced. The points it retained are kept for a few more days, so
 * that the change can be reverted if the new policy keeps too little.
 *
 * @param policy empty if the policy kept all points
 * @param until the end of this grace period
 */
record FormerPolicy(Optional<RetentionPolicy> policy, Instant until) {
  /** The replaced policies that are still in effect, newest first. */
  static List<FormerPolicy> inGracePeriod(ArchiveVolumeMetadata volume, Instant now) {
    return volume.policies().policiesInGracePeriod(now).stream()
        .map(policy -> new FormerPolicy(policy.policy(), policy.until()))
        .toList();
  }

  /** Returns a function that says why this policy keeps a given point. */
  Function<Point, Optional<String>> keepReasons(List<Point> points, LongPredicate held) {
    Optional<String> reason = Optional.of("the previous policy, until " + until);
    Optional<RetentionEvaluator> retention =
        policy.map(retentionPolicy -> new RetentionEvaluator(retentionPolicy, points, held));
    return point ->
        retention.isEmpty() || retention.get().decide(point).isRetained()
            ? reason
            : Optional.empty();
  }
}
