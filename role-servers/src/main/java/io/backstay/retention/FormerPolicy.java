package io.backstay.retention;

import io.backstay.images.ArchiveVolume;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.LongPredicate;

/**
 * A retention policy that was replaced. What it keeps stays for some more days, so that a policy
 * that somebody made too short can be taken back (rule U13).
 *
 * @param policy empty if it kept all points
 * @param until the end of these days
 */
record FormerPolicy(Optional<RetentionPolicy> policy, Instant until) {
  /** Those that still count, the newest first. */
  static List<FormerPolicy> of(ArchiveVolume volume, Instant now) {
    return volume.policies().waiting(now).stream()
        .map(one -> new FormerPolicy(one.policy(), one.until()))
        .toList();
  }

  /** Gives the reason for a point that this policy keeps. */
  Function<Point, Optional<String>> keeping(List<Point> points, LongPredicate held) {
    Optional<String> reason = Optional.of("the policy before, until " + until);
    Optional<Retention> retention = policy.map(its -> new Retention(its, points, held));
    return point ->
        retention.isEmpty() || retention.get().decide(point).stays() ? reason : Optional.empty();
  }
}
