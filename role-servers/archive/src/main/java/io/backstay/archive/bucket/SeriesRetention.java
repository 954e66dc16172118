package io.backstay.archive.bucket;

import io.backstay.archive.images.RetentionPolicyHistory;
import io.backstay.archive.retention.RetentionEvaluator;
import io.backstay.archive.retention.VmDiskRetentionAligner;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.wire.BucketInfo;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides which uploads of a series are still wanted. A pure function: the policy chooses points as
 * it does at an archive, and each chosen point keeps the uploads it is based on.
 */
final class SeriesRetention {
  private final UploadGraph uploads;
  private final Instant now;
  private final List<UploadRecord> best;
  private final Map<String, UploadGraph.ChainInfo> chainInfos;

  /**
   * Maps a restore point's gid to the reasons for keeping it. A point that no retention policy
   * keeps has no entry.
   */
  private final Map<Long, List<String>> reasons = new HashMap<>();

  private final Set<String> retainedIds;

  /** The series of another volume of the same VM. */
  record Sibling(UploadGraph uploads, SeriesState state) {}

  SeriesRetention(UploadGraph uploads, SeriesState state, List<Sibling> siblings, Instant now) {
    this.uploads = uploads;
    this.now = now;
    this.best = uploads.bestPerPoint();
    this.chainInfos = uploads.chainInfos();
    keep(state.effectivePolicy(), reason -> reason);
    for (RetentionPolicyHistory.ReplacedPolicy former : state.policies().policiesInGracePeriod(now))
      keep(former.policy(), _ -> List.of("the previous policy, until " + former.until()));
    state.effectivePolicy().ifPresent(policy -> alignWith(siblings, policy, state.policies()));
    this.retainedIds =
        uploads.withBases(
            Stream.concat(
                    best.stream().filter(upload -> reasons.containsKey(upload.point().gid())),
                    uploads.inState(UploadRecord.State.DRAFT).stream())
                .map(UploadRecord::id)
                .toList());
  }

  /**
   * The policy is applied twice. Damaged points must not displace intact ones, but they are not
   * deleted for being damaged either, because their objects may return.
   */
  private void keep(Optional<RetentionPolicy> policy, UnaryOperator<List<String>> explain) {
    for (List<UploadRecord> some : List.of(best, intact())) {
      List<Point> points = some.stream().map(UploadRecord::point).toList();
      Iterable<PointRemovalDecision> decisions =
          policy.isPresent()
              ? RetentionEvaluator.decide(policy.get(), points, _ -> false)
              : points.stream()
                  .map(point ->
                      PointRemovalDecision.of(point, List.of("no retention policy is set")))
                  .toList();
      for (PointRemovalDecision decision : decisions)
        if (decision.isRetained())
          reasons.putIfAbsent(decision.gid(), explain.apply(decision.reasons()));
    }
  }

  /**
   * Keeps the moments that a sibling keeps, so that the VM can be restored as a whole.
   *
   * @param policy this series' policy, which also stands in until a retention run has given a
   *     sibling one
   */
  private void alignWith(
      List<Sibling> siblings, RetentionPolicy policy, RetentionPolicyHistory history) {
    List<List<Point>> siblingPoints = new ArrayList<>();
    for (Sibling sibling : siblings) {
      SeriesState state =
          sibling.state.effectivePolicy().isPresent()
              ? sibling.state
              : sibling.state.withSharedPolicy(policy, now);
      var other = new SeriesRetention(sibling.uploads, state, List.of(), now);
      siblingPoints.add(other.intactPoints());
      addReasons(VmDiskRetentionAligner.keepReasons(state.volume(), other.policyDecisions()));
    }
    Stream.concat(
            Stream.of(policy),
            history.policiesInGracePeriod(now).stream().flatMap(former -> former.policy().stream()))
        .forEach(each ->
            addReasons(
                VmDiskRetentionAligner.completeMomentReasons(each, intactPoints(), siblingPoints)));
  }

  private List<Point> intactPoints() {
    return intact().stream().map(UploadRecord::point).toList();
  }

  private List<Point> points() {
    return best.stream().map(UploadRecord::point).toList();
  }

  /** Unlike {@link #decisions}, this ignores locks and the bases of later points. */
  private List<PointRemovalDecision> policyDecisions() {
    return points().stream()
        .map(point -> PointRemovalDecision.of(point, reasons.getOrDefault(point.gid(), List.of())))
        .toList();
  }

  private void addReasons(Function<Point, Optional<String>> keepReason) {
    for (Point point : points())
      keepReason
          .apply(point)
          .ifPresent(reason -> reasons.putIfAbsent(point.gid(), List.of(reason)));
  }

  private List<UploadRecord> intact() {
    return best.stream().filter(upload -> chainInfos.get(upload.id()).isIntact()).toList();
  }

  /** The ids of the uploads that must stay, and must stay locked. */
  Set<String> retainedIds() {
    return retainedIds;
  }

  /** What a retention run would do with each point now, oldest first. */
  List<PointRemovalDecision> decisions() {
    Set<String> locked =
        uploads.withBases(
            uploads.all().stream().filter(this::isLocked).map(UploadRecord::id).toList());
    List<PointRemovalDecision> all = new ArrayList<>();
    for (UploadRecord upload : best) {
      List<String> reason = reasons.get(upload.point().gid());
      if (reason == null && isLocked(upload))
        reason = List.of("locked until " + upload.lockedUntil().orElseThrow());
      if (reason == null && (retainedIds.contains(upload.id()) || locked.contains(upload.id())))
        reason = List.of("needed by a later point");
      all.add(PointRemovalDecision.of(upload.point(), reason == null ? List.of() : reason));
    }
    return all;
  }

  private boolean isLocked(UploadRecord upload) {
    return upload.lockedUntil().filter(now::isBefore).isPresent();
  }

  SeriesMetadataStore.Summary summary() {
    List<UploadRecord> intact = intact();
    Map<Boolean, Long> bytes =
        uploads.all().stream()
            .collect(
                Collectors.partitioningBy(
                    upload -> retainedIds.contains(upload.id()),
                    Collectors.summingLong(UploadRecord::bytes)));
    Optional<Point> newest =
        intact.reversed().stream()
            .findFirst()
            .map(upload ->
                PointBuilder.builder(upload.point())
                    .storedBytes(chainInfos.get(upload.id()).bytes())
                    .lockedUntil(chainInfos.get(upload.id()).lockedUntil())
                    .build());
    return new SeriesMetadataStore.Summary(
        intact.size(), newest, bytes.get(true), bytes.get(false), damage());
  }

  /** Only points that the policy keeps count, so that the finding ends when they expire. */
  private Optional<BucketInfo.Damage> damage() {
    List<UploadRecord> damaged =
        best.stream()
            .filter(upload ->
                !chainInfos.get(upload.id()).isIntact()
                    && reasons.containsKey(upload.point().gid()))
            .toList();
    if (damaged.isEmpty()) return Optional.empty();
    String found =
        uploads.chain(damaged.getLast()).stream()
            .flatMap(upload -> upload.damage().stream())
            .map(UploadRecord.Damage::found)
            .findFirst()
            .orElse("the archive has lost its note about an earlier upload");
    return Optional.of(
        new BucketInfo.Damage(damaged.size(), damaged.getLast().equals(best.getLast()), found));
  }
}
