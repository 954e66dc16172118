package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Reply;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.Stream;

/**
 * The findings about buckets. Their subject names the bucket as its server, since a bucket is named
 * like an archive. Late uploads are found together with other late schedules.
 */
record BucketDiagnoser(String bucket, SortedMap<String, BucketInfo> byArchive, Instant now) {
  /** The first check of a large bucket may take a while, and so may a daily one. */
  private static final Duration CHECK_OVERDUE_AFTER = Duration.ofHours(12);

  /**
   * @param replies the answers of the reachable servers
   */
  static List<Problem> diagnose(
      Map<String, Reply.Volumes> replies, Map<String, VolumeRecord> volumes, Instant now) {
    List<Problem> problems = new ArrayList<>();
    BucketStatus.groupByName(replies)
        .forEach((name, info) ->
            problems.addAll(new BucketDiagnoser(name, info, now).problems(volumes)));
    return problems;
  }

  private List<Problem> problems(Map<String, VolumeRecord> volumes) {
    List<Problem> problems = new ArrayList<>();
    Stream.of(checkFailing(), checkReadOnly(), checkTampered(), checkLifecycle())
        .flatMap(Optional::stream)
        .forEach(problems::add);
    byArchive.forEach((archive, info) -> {
      for (BucketInfo.UploadedVolume copy : info.copies())
        if (copy.damage().isPresent() && volumes.containsKey(copy.volume()))
          problems.add(damageProblem(volumes.get(copy.volume()), archive, copy.damage().get()));
    });
    return problems;
  }

  /** One line for each archive whose check or uploads fail. */
  static List<String> failures(SortedMap<String, BucketInfo> byArchive) {
    List<String> lines = new ArrayList<>();
    byArchive.forEach((archive, info) -> {
      List<String> volumes =
          info.copies().stream()
              .filter(copy -> copy.error().isPresent())
              .map(BucketInfo.UploadedVolume::volume)
              .toList();
      String attempted =
          volumes.isEmpty()
              ? "check " + info.name()
              : "upload %s to %s".formatted(Names.formatFirstFew(volumes), info.name());
      cause(info)
          .ifPresent(reason ->
              lines.add(
                  "%s cannot %s: %s%s"
                      .formatted(
                          archive,
                          attempted,
                          reason.message(),
                          reason.found().isEmpty() ? "" : " (" + reason.found() + ")")));
    });
    return lines;
  }

  private static Optional<ErrorInfo> cause(BucketInfo info) {
    return info.copies().stream()
        .flatMap(copy -> copy.error().stream())
        .findFirst()
        .or(info::error);
  }

  private Optional<Problem> checkFailing() {
    List<String> evidence = new ArrayList<>(failures(byArchive));
    byArchive.forEach((archive, info) -> {
      Instant due =
          info.check()
              .map(last -> last.time().plus(BucketInfo.CHECK_INTERVAL))
              .filter(info.since()::isBefore)
              .orElse(info.since());
      if (cause(info).isEmpty() && due.plus(CHECK_OVERDUE_AFTER).isBefore(now))
        evidence.add(
            "%s has not finished the check of %s that was due at %s"
                .formatted(archive, bucket, due.truncatedTo(ChronoUnit.SECONDS)));
    });
    String next =
        byArchive.values().stream()
            .flatMap(info -> cause(info).stream())
            .findFirst()
            .map(reason ->
                reason.code() == ErrorCode.NOT_AUTHORISED
                    ? reason.next() + "; to change the keys, repeat 'backstay bucket add'"
                    : reason.next())
            .filter(advice -> !advice.isEmpty())
            .orElse("check that the store or the mount responds");
    return problem(
        Problem.Kind.BUCKET_FAILING,
        evidence,
        "%s. Local backups are not affected. To try again now: backstay bucket check %s"
            .formatted(next, bucket));
  }

  private Optional<Problem> checkReadOnly() {
    if (byArchive.values().stream().allMatch(BucketInfo::writable)) return Optional.empty();
    return problem(
        Problem.Kind.BUCKET_READ_ONLY,
        List.of(
            "nothing is uploaded to %s and no lock is extended, because the group was restarted from a copy"
                .formatted(bucket)),
        "unless this is a rehearsal, allow writing again, which starts with a full upload of each volume: backstay bucket resume "
            + bucket);
  }

  private Optional<Problem> checkTampered() {
    long hidden = checks().mapToLong(BucketInfo.ContentCheckResult::hidden).max().orElse(0);
    if (hidden == 0) return Optional.empty();
    return problem(
        Problem.Kind.BUCKET_TAMPERED,
        List.of(
            "somebody has overwritten or tried to delete %s in %s; Backstay still reads the original versions"
                .formatted(PoolStatus.pluralize(hidden, "object"), bucket)),
        "find out who did this, and replace the credentials with 'backstay bucket add'. Then: backstay bucket check %s --acknowledge"
            .formatted(bucket));
  }

  private Optional<Problem> checkLifecycle() {
    List<String> evidence = new ArrayList<>();
    List<String> rules =
        checks()
            .flatMap(result -> result.lifecycle().orElse(List.of()).stream())
            .distinct()
            .toList();
    if (!rules.isEmpty())
      evidence.add(
          "lifecycle rules of %s expire or freeze its objects: %s"
              .formatted(bucket, Names.formatFirstFew(rules)));
    long cold = checks().mapToLong(BucketInfo.ContentCheckResult::cold).max().orElse(0);
    if (cold > 0)
      evidence.add(
          "%s has %s in cold storage, which a restore cannot read"
              .formatted(bucket, PoolStatus.pluralize(cold, "object")));
    return problem(
        Problem.Kind.BUCKET_LIFECYCLE_UNSAFE,
        evidence,
        "remove these rules, because new points need old objects, and move cold objects back. Then: backstay bucket check "
            + bucket);
  }

  private Problem damageProblem(VolumeRecord record, String archive, BucketInfo.Damage damage) {
    Remedy remedy =
        damage.ofNewest()
            ? Remedy.lossless(
                RemedyKind.REPLICATE,
                new RemedyStep.StartWorkflow(
                    new ReplicateWorkflow.Input(
                        record.volume(),
                        bucket,
                        record.archiveOrNullIfPrimary(archive),
                        null,
                        null)))
            : Remedy.manual(
                "find out what removes or changes objects in the bucket. No damage is known in newer points. The finding ends when the damaged points expire");
    return new Problem(
        Problem.Kind.BUCKET_DAMAGED,
        Problem.Subject.volumeOnServer(record.volume(), bucket),
        "%s of %s cannot be restored from %s%s: %s"
            .formatted(
                PoolStatus.pluralize(damage.points(), "point"),
                record.volume(),
                bucket,
                damage.ofNewest() ? ", including the newest" : "",
                damage.found()),
        remedy);
  }

  private Stream<BucketInfo.ContentCheckResult> checks() {
    return byArchive.values().stream().flatMap(bucket -> bucket.check().stream());
  }

  private Optional<Problem> problem(Problem.Kind kind, List<String> evidence, String task) {
    if (evidence.isEmpty()) return Optional.empty();
    return Optional.of(
        new Problem(
            kind,
            Problem.Subject.server(bucket),
            Optional.empty(),
            evidence,
            Remedy.manual(task),
            List.of(),
            List.of()));
  }
}
