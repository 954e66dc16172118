package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.Way;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.wire.BucketFacts;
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
 * The findings about buckets (rule Q11). Their subject names the bucket as its server, since a
 * bucket is named like an archive. Late uploads are found together with other late schedules.
 */
record BucketProblems(String bucket, SortedMap<String, BucketFacts> byArchive, Instant now) {
  /** The first check of a large bucket may take a while, and so may a daily one. */
  private static final Duration CHECK_PATIENCE = Duration.ofHours(12);

  /**
   * @param heard the answers of the reachable servers
   */
  static List<Problem> in(
      Map<String, Reply.Volumes> heard, Map<String, ProtectionRecord> volumes, Instant now) {
    List<Problem> problems = new ArrayList<>();
    BucketStatus.byName(heard)
        .forEach(
            (name, facts) -> problems.addAll(new BucketProblems(name, facts, now).all(volumes)));
    return problems;
  }

  private List<Problem> all(Map<String, ProtectionRecord> volumes) {
    List<Problem> problems = new ArrayList<>();
    Stream.of(failing(), readOnly(), tampered(), lifecycle())
        .flatMap(Optional::stream)
        .forEach(problems::add);
    byArchive.forEach((archive, facts) -> {
      for (BucketFacts.Copy copy : facts.copies())
        if (copy.damage().isPresent() && volumes.containsKey(copy.volume()))
          problems.add(damaged(volumes.get(copy.volume()), archive, copy.damage().get()));
    });
    return problems;
  }

  /** One line for each archive whose check or uploads fail. */
  static List<String> failures(SortedMap<String, BucketFacts> byArchive) {
    List<String> lines = new ArrayList<>();
    byArchive.forEach((archive, facts) -> {
      List<String> volumes =
          facts.copies().stream()
              .filter(one -> one.trouble().isPresent())
              .map(BucketFacts.Copy::volume)
              .toList();
      String attempted =
          volumes.isEmpty()
              ? "check " + facts.name()
              : "upload %s to %s".formatted(Names.some(volumes), facts.name());
      cause(facts)
          .ifPresent(why ->
              lines.add(
                  "%s cannot %s: %s%s"
                      .formatted(
                          archive,
                          attempted,
                          why.message(),
                          why.found().isEmpty() ? "" : " (" + why.found() + ")")));
    });
    return lines;
  }

  private static Optional<Refusal> cause(BucketFacts facts) {
    return facts.copies().stream()
        .flatMap(one -> one.trouble().stream())
        .findFirst()
        .or(facts::trouble);
  }

  private Optional<Problem> failing() {
    List<String> evidence = new ArrayList<>(failures(byArchive));
    byArchive.forEach((archive, facts) -> {
      Instant due =
          facts
              .check()
              .map(last -> last.time().plus(BucketFacts.CHECK_EVERY))
              .filter(facts.since()::isBefore)
              .orElse(facts.since());
      if (cause(facts).isEmpty() && due.plus(CHECK_PATIENCE).isBefore(now))
        evidence.add(
            "%s has not finished the check of %s that was due at %s"
                .formatted(archive, bucket, due.truncatedTo(ChronoUnit.SECONDS)));
    });
    String next =
        byArchive.values().stream()
            .flatMap(facts -> cause(facts).stream())
            .findFirst()
            .map(why ->
                why.code() == RefusalCode.NOT_AUTHORISED
                    ? why.next() + "; to change the keys, repeat 'backstay bucket add'"
                    : why.next())
            .filter(advice -> !advice.isEmpty())
            .orElse("check that the store or the mount responds");
    return problem(
        Problem.Kind.BUCKET_FAILING,
        evidence,
        "%s. Local backups are not affected. To try again now: backstay bucket check %s"
            .formatted(next, bucket));
  }

  private Optional<Problem> readOnly() {
    if (byArchive.values().stream().allMatch(BucketFacts::writable)) return Optional.empty();
    return problem(
        Problem.Kind.BUCKET_READ_ONLY,
        List.of(
            "nothing is uploaded to %s and no lock is extended, because the group was restarted from a copy"
                .formatted(bucket)),
        "unless this is a rehearsal, allow writing again, which starts with a full upload of each volume: backstay bucket resume "
            + bucket);
  }

  private Optional<Problem> tampered() {
    long hidden = checks().mapToLong(BucketFacts.Check::hidden).max().orElse(0);
    if (hidden == 0) return Optional.empty();
    return problem(
        Problem.Kind.BUCKET_TAMPERED,
        List.of(
            "somebody has overwritten or tried to delete %s in %s; Backstay still reads the original versions"
                .formatted(ServerPool.count(hidden, "object"), bucket)),
        "find out who did this, and replace the credentials with 'backstay bucket add'. Then: backstay bucket check %s --acknowledge"
            .formatted(bucket));
  }

  private Optional<Problem> lifecycle() {
    List<String> evidence = new ArrayList<>();
    List<String> rules =
        checks().flatMap(one -> one.lifecycle().orElse(List.of()).stream()).distinct().toList();
    if (!rules.isEmpty())
      evidence.add(
          "lifecycle rules of %s expire or freeze its objects: %s"
              .formatted(bucket, Names.some(rules)));
    long cold = checks().mapToLong(BucketFacts.Check::cold).max().orElse(0);
    if (cold > 0)
      evidence.add(
          "%s has %s in cold storage, which a restore cannot read"
              .formatted(bucket, ServerPool.count(cold, "object")));
    return problem(
        Problem.Kind.BUCKET_LIFECYCLE_UNSAFE,
        evidence,
        "remove these rules, because new points need old objects, and move cold objects back. Then: backstay bucket check "
            + bucket);
  }

  private Problem damaged(ProtectionRecord record, String archive, BucketFacts.Damage damage) {
    Remedy remedy =
        damage.ofNewest()
            ? Remedy.harmless(
                Way.REPLICATE,
                new Step.Run(
                    new ReplicateWorkflow.Input(
                        record.volume(), bucket, record.unlessPrimary(archive), null, null)))
            : Remedy.byHand(
                "find out what removes or changes objects in the bucket. No damage is known in newer points. The finding ends when the damaged points expire");
    return new Problem(
        Problem.Kind.BUCKET_DAMAGED,
        Problem.Subject.volumeAt(record.volume(), bucket),
        "%s of %s cannot be restored from %s%s: %s"
            .formatted(
                ServerPool.count(damage.points(), "point"),
                record.volume(),
                bucket,
                damage.ofNewest() ? ", including the newest" : "",
                damage.found()),
        remedy);
  }

  private Stream<BucketFacts.Check> checks() {
    return byArchive.values().stream().flatMap(one -> one.check().stream());
  }

  private Optional<Problem> problem(Problem.Kind kind, List<String> evidence, String task) {
    if (evidence.isEmpty()) return Optional.empty();
    return Optional.of(
        new Problem(
            kind,
            Problem.Subject.server(bucket),
            Optional.empty(),
            evidence,
            Remedy.byHand(task),
            List.of(),
            List.of()));
  }
}
