package io.backstay.archive.bucket;

import io.backstay.archive.images.PolicyHistory;
import io.backstay.archive.retention.Retention;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.wire.BucketFacts;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides which uploads of a series are still wanted (rule Q10). A pure function: the policy
 * chooses points as it does at an archive, and each chosen point keeps the uploads it is based on.
 */
final class SeriesRetention {
  private final Uploads uploads;
  private final Instant now;
  private final List<Upload> best;
  private final Map<String, Uploads.Needs> needs;

  /**
   * Maps a restore point's gid to the reasons for keeping it. A point that no retention policy
   * keeps has no entry.
   */
  private final Map<Long, List<String>> reasons = new HashMap<>();

  private final Set<String> wanted;

  SeriesRetention(Uploads uploads, SeriesState state, Instant now) {
    this.uploads = uploads;
    this.now = now;
    this.best = uploads.best();
    this.needs = uploads.needs();
    keep(state.inEffect(), why -> why);
    for (PolicyHistory.Replaced former : state.policies().waiting(now))
      keep(former.policy(), _ -> List.of("the previous policy, until " + former.until()));
    this.wanted =
        uploads.withBases(
            Stream.concat(
                    best.stream().filter(one -> reasons.containsKey(one.point().gid())),
                    uploads.in(Upload.State.DRAFT).stream())
                .map(Upload::id)
                .toList());
  }

  /**
   * The policy is applied twice. Damaged points must not displace intact ones, but they are not
   * deleted for being damaged either, because their objects may return.
   */
  private void keep(Optional<RetentionPolicy> policy, UnaryOperator<List<String>> explain) {
    for (List<Upload> some : List.of(best, intact())) {
      List<Point> points = some.stream().map(Upload::point).toList();
      Iterable<RemovalDecision> decisions =
          policy.isPresent()
              ? Retention.decide(policy.get(), points, _ -> false)
              : points.stream()
                  .map(one -> RemovalDecision.of(one, List.of("no retention policy is set")))
                  .toList();
      for (RemovalDecision one : decisions)
        if (one.stays()) reasons.putIfAbsent(one.gid(), explain.apply(one.reasons()));
    }
  }

  private List<Upload> intact() {
    return best.stream().filter(one -> needs.get(one.id()).isIntact()).toList();
  }

  /** The ids of the uploads that must stay, and must stay locked. */
  Set<String> wanted() {
    return wanted;
  }

  /** What a retention run would do with each point now, oldest first. */
  List<RemovalDecision> decisions() {
    Set<String> locked =
        uploads.withBases(uploads.all().stream().filter(this::isLocked).map(Upload::id).toList());
    List<RemovalDecision> all = new ArrayList<>();
    for (Upload one : best) {
      List<String> why = reasons.get(one.point().gid());
      if (why == null && isLocked(one))
        why = List.of("locked until " + one.lockedUntil().orElseThrow());
      if (why == null && (wanted.contains(one.id()) || locked.contains(one.id())))
        why = List.of("needed by a later point");
      all.add(RemovalDecision.of(one.point(), why == null ? List.of() : why));
    }
    return all;
  }

  private boolean isLocked(Upload upload) {
    return upload.lockedUntil().filter(now::isBefore).isPresent();
  }

  Series.Summary summary() {
    List<Upload> intact = intact();
    Map<Boolean, Long> bytes =
        uploads.all().stream()
            .collect(
                Collectors.partitioningBy(
                    one -> wanted.contains(one.id()), Collectors.summingLong(Upload::bytes)));
    Optional<Point> newest =
        intact.reversed().stream()
            .findFirst()
            .map(one ->
                PointBuilder.builder(one.point())
                    .storedBytes(needs.get(one.id()).bytes())
                    .lockedUntil(needs.get(one.id()).lockedUntil())
                    .build());
    return new Series.Summary(intact.size(), newest, bytes.get(true), bytes.get(false), damage());
  }

  /** Only points that the policy keeps count, so that the finding ends when they expire. */
  private Optional<BucketFacts.Damage> damage() {
    List<Upload> damaged =
        best.stream()
            .filter(
                one -> !needs.get(one.id()).isIntact() && reasons.containsKey(one.point().gid()))
            .toList();
    if (damaged.isEmpty()) return Optional.empty();
    String found =
        uploads.chain(damaged.getLast()).stream()
            .flatMap(one -> one.damage().stream())
            .map(Upload.Damage::found)
            .findFirst()
            .orElse("the archive has lost its note about an earlier upload");
    return Optional.of(
        new BucketFacts.Damage(damaged.size(), damaged.getLast().equals(best.getLast()), found));
  }
}
