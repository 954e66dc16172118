package io.backstay.archive.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.RetentionPolicy;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * The history of a volume's retention policies, excluding the current one. The history is stored
 * with the volume because the ledger drops old entries.
 *
 * <p>A replaced policy keeps its points for 7 more days. A volume's first policy replaces nothing,
 * so it takes effect without this delay. An explicit "keep all" counts as a policy.
 *
 * @param lastSet when an operator last set the volume's own policy. This acknowledges every rewrite
 *     before that time
 * @param automaticFrom when the automatic schedule starts applying the volume's own policy. Empty
 *     if the volume has no policy of its own
 * @param shared the shared policy of the last retention run; empty if the volume has its own
 * @param replaced newest first; may include expired entries
 */
public record RetentionPolicyHistory(
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> lastSet,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> automaticFrom,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<RetentionPolicy> shared,
    List<ReplacedPolicy> replaced) {
  public static final RetentionPolicyHistory NONE =
      new RetentionPolicyHistory(Optional.empty(), Optional.empty(), Optional.empty(), List.of());

  private static final Duration GRACE_PERIOD = Duration.ofDays(7);

  /**
   * Just under a day, so that the schedule's first run still includes policies set up to an hour
   * after the schedule was created.
   */
  private static final Duration FIRST_RUN_AFTER = Duration.ofHours(23);

  static final int REPLACED_MAX = 8;

  /**
   * @param policy empty if the policy kept all points
   * @param until the policy's points are kept until this time
   */
  public record ReplacedPolicy(Optional<RetentionPolicy> policy, Instant until) {}

  public RetentionPolicyHistory {
    replaced = List.copyOf(replaced);
  }

  RetentionPolicyHistory withLastSet(Instant time) {
    return new RetentionPolicyHistory(Optional.of(time), automaticFrom, shared, replaced);
  }

  /** The replaced policies that still keep their points, newest first. */
  public List<ReplacedPolicy> policiesInGracePeriod(Instant now) {
    return replaced.stream().filter(policy -> now.isBefore(policy.until)).toList();
  }

  /**
   * @param own the copy's own current policy
   */
  public Reply.RetentionInfo retentionInfo(Optional<RetentionPolicy> own, Instant now) {
    return new Reply.RetentionInfo(
        own,
        automaticFrom,
        policiesInGracePeriod(now).stream().map(ReplacedPolicy::until).max(Instant::compareTo));
  }

  /** Returns the history after a change of the volume's own policy. Empty means no policy. */
  public RetentionPolicyHistory withOwnPolicy(
      Optional<RetentionPolicy> from, Optional<RetentionPolicy> to, Instant now) {
    Optional<RetentionPolicy> before = from.or(() -> shared);
    boolean isFirst = before.isEmpty() && lastSet.isEmpty();
    Instant first = now.plus(FIRST_RUN_AFTER);
    return new RetentionPolicyHistory(
        Optional.of(now),
        to.map(_ -> automaticFrom.filter(first::isAfter).orElse(first)),
        to.isPresent() ? Optional.empty() : shared,
        isFirst || before.equals(to) ? replaced : replacing(before, now));
  }

  /**
   * Returns the history after a run supplies this shared policy. If two shared policies cover the
   * volume, they replace each other daily, so the points of both are kept.
   */
  public RetentionPolicyHistory withSharedPolicy(RetentionPolicy policy, Instant now) {
    if (shared.equals(Optional.of(policy))) return this;
    return new RetentionPolicyHistory(
        lastSet,
        automaticFrom,
        Optional.of(policy),
        shared.isEmpty() ? replaced : replacing(shared, now));
  }

  /**
   * Repeated changes must not push an unexpired policy out of the list. If the list is full, the
   * two oldest entries are therefore combined into a "keep all" entry with the later of their
   * expiry times.
   */
  private List<ReplacedPolicy> replacing(Optional<RetentionPolicy> policy, Instant now) {
    List<ReplacedPolicy> next = new ArrayList<>(replaced);
    next.removeIf(replacedPolicy ->
        replacedPolicy.policy.equals(policy)
            && !replacedPolicy.until.isAfter(now.plus(GRACE_PERIOD)));
    next.addFirst(new ReplacedPolicy(policy, now.plus(GRACE_PERIOD)));
    if (next.size() > REPLACED_MAX) {
      Instant until = Collections.max(List.of(next.removeLast().until, next.removeLast().until));
      next.add(new ReplacedPolicy(Optional.empty(), until));
    }
    return next;
  }
}
