package io.backstay.retention;

import io.backstay.images.ArchiveVolume;
import io.backstay.model.Point;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RetentionPolicy;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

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

  /** The same points, and more of them stay. */
  List<RemovalDecision> keeping(
      List<RemovalDecision> fates, List<Point> points, LongPredicate held) {
    Set<Long> kept =
        policy.isEmpty()
            ? points.stream().map(Point::gid).collect(Collectors.toSet())
            : Retention.decide(policy.get(), points, held).stream()
                .filter(RemovalDecision::stays)
                .map(RemovalDecision::gid)
                .collect(Collectors.toSet());
    return fates.stream()
        .map(fate -> fate.stays() || !kept.contains(fate.gid()) ? fate : kept(fate))
        .toList();
  }

  private RemovalDecision kept(RemovalDecision fate) {
    String reason = "the policy before, until " + until;
    return new RemovalDecision(fate.gid(), fate.time(), fate.label(), List.of(reason));
  }
}
