package io.backstay.planning;

import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.ArchivePlan;
import io.backstay.policy.BucketChoice;
import io.backstay.policy.BucketUse;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.Plan;
import io.backstay.policy.PointChoice;
import io.backstay.policy.PointPlan;
import io.backstay.policy.RetentionSchedules;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.Rate;
import io.backstay.workflow.core.WhichPoint;
import io.backstay.workflow.replication.ReplicatePlan;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.temporal.failure.ApplicationFailure;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Plans the runs that name a bucket in place of an archive (rule Q3). */
record BucketPlanner(ServerCalls calls, Plan.Head head) {
  /** Whether to treat the name as a bucket, because no server has it. False for null. */
  boolean isFor(String name) {
    return name != null && BucketChoice.mayBeBucket(calls.catalog(), name);
  }

  private BucketChoice choice(String volume) {
    CatalogView view = calls.catalog();
    return new BucketChoice(
        view, new ServersAsked(calls).about(volume, BucketChoice.archives(view)));
  }

  ArchivePlan archive(ProtectionRecord record, String bucket) throws RefusedException {
    return new ArchivePlan(
        head,
        record.volume(),
        choice(record.volume()).forVolume(bucket, record),
        Optional.of(bucket));
  }

  PointPlan point(ProtectionRecord record, String bucket, WhichPoint which)
      throws RefusedException {
    String archive = choice(record.volume()).forVolume(bucket, record);
    ChosenPoint chosen = find(archive, bucket, record, which);
    return PointPlan.of(head, record.volume(), archive, chosen)
        .in(new BucketUse(bucket, chosen.point().storedBytes()));
  }

  ReplicatePlan upload(ProtectionRecord record, ReplicateWorkflow.Input input)
      throws RefusedException {
    String source =
        ArchiveChoice.of(calls.catalog(), record, Optional.ofNullable(input.archive())).name();
    choice(record.volume()).first(input.to(), List.of(source));
    requireNoSeed(input);
    return ReplicatePlan.upload(
        head, record, source, input.to(), Rate.bytesPerSecond(input.rateLimit()));
  }

  ReplicatePlan fetch(ProtectionRecord record, ReplicateWorkflow.Input input)
      throws RefusedException {
    BucketChoice choice = choice(record.volume());
    ReplicatePlan.target(choice.view(), input.to(), Optional.empty());
    String archive = choice.first(input.archive(), List.of(input.to()));
    requireNoSeed(input);
    Point point = find(archive, input.archive(), record, input.which()).point();
    boolean isSourceLost =
        new ServersAsked(calls)
            .answers(record.volume(), List.of(record.storage())).values().stream()
                .allMatch(Optional::isEmpty);
    return ReplicatePlan.fetch(
        head,
        record,
        archive,
        Rate.bytesPerSecond(input.rateLimit()),
        ServerCalls.known(choice.heard().get(archive), record.volume()),
        new ReplicatePlan.Fetch(
            new BucketUse(input.archive(), point.storedBytes()), point.gid(), isSourceLost));
  }

  private static void requireNoSeed(ReplicateWorkflow.Input input) throws RefusedException {
    if (input.seed() != null)
      throw new RefusedException(RefusalCode.BAD_INPUT, "a seed file cannot be used with a bucket");
  }

  private ChosenPoint find(String archive, String bucket, ProtectionRecord record, WhichPoint which)
      throws RefusedException {
    try {
      return PointChoice.find(
          record.volume(),
          which.wanted(record),
          list -> page(archive, new BucketCommand.ListBucketPoints(bucket, list)));
    } catch (RefusedException e) {
      throw BucketChoice.explained(e, record.volume(), bucket);
    } catch (InterruptedException e) {
      throw new IllegalStateException("an activity's calls handle their own interrupts", e);
    }
  }

  /** The archive waits a few seconds for the store before each refusal, so this does not spin. */
  private List<Point> page(String archive, Command list) {
    while (true) {
      try {
        return calls.ask(archive, list, Reply.Points.class).points();
      } catch (ApplicationFailure e) {
        if (!RefusalFailure.isOf(e, RefusalCode.PENDING)) throw e;
      }
    }
  }

  /** The volumes of a retention schedule for a bucket: those that have points in it. */
  List<String> retained(ForEachVolumeWorkflow.Input input, Instant now) {
    CatalogView view = calls.catalog();
    String bucket = String.valueOf(input.with().get("archive"));
    boolean isAutomatic = RetentionSchedules.isAutomatic(input.run(), input.with());
    RetentionSchedules schedules =
        new RetentionSchedules(isAutomatic ? calls.schedules() : List.of());
    Predicate<String> isWanted = Names.matching(input.volumes()).asMatchPredicate();
    return new BucketChoice(view, new ServersAsked(calls).volumes(BucketChoice.archives(view)))
        .copies(bucket).stream()
            .filter(copy -> copy.neededBytes() + copy.expiredBytes() + copy.points() > 0)
            .filter(
                copy -> isWanted.test(copy.volume()) && view.volumes().containsKey(copy.volume()))
            .filter(copy ->
                !isAutomatic
                    || schedules.isDue(
                        view.volumes().get(copy.volume()), bucket, copy.retention(), now))
            .map(BucketFacts.Copy::volume)
            .distinct()
            .sorted()
            .toList();
  }
}
