package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchivePlan;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.BucketDownloadEstimate;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.Plan;
import io.backstay.policy.PointFinder;
import io.backstay.policy.PointPlan;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.replication.ReplicatePlan;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.temporal.failure.ApplicationFailure;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Plans the runs that name a bucket in place of an archive. */
final class BucketPlanner {
  private final ActivityRpcClient calls;
  private final Plan.Head head;

  BucketPlanner(ActivityRpcClient calls, Plan.Head head) {
    this.calls = calls;
    this.head = head;
  }

  /** Whether to treat the name as a bucket, because no server has it. False for null. */
  boolean isBucketName(String name) {
    return name != null && BucketArchiveSelector.mayBeBucket(calls.fetchCatalog(), name);
  }

  private BucketArchiveSelector resolver(String volume) {
    CatalogView view = calls.fetchCatalog();
    return new BucketArchiveSelector(
        view,
        new ServerQueries(calls).queryVolume(volume, BucketArchiveSelector.allArchiveNames(view)));
  }

  ArchivePlan planArchive(VolumeRecord record, String bucket) throws BackstayException {
    return new ArchivePlan(
        head,
        record.volume(),
        resolver(record.volume()).archiveForVolume(bucket, record),
        Optional.of(bucket));
  }

  PointPlan planPoint(VolumeRecord record, String bucket, PointSelector which)
      throws BackstayException {
    String archive = resolver(record.volume()).archiveForVolume(bucket, record);
    ChosenPoint chosen = find(archive, bucket, record, which);
    return PointPlan.of(head, record.volume(), archive, chosen)
        .withBucket(new BucketDownloadEstimate(bucket, chosen.point().storedBytes()));
  }

  ReplicatePlan planUpload(VolumeRecord record, ReplicateWorkflow.Input input)
      throws BackstayException {
    String source =
        ArchiveSelector.select(calls.fetchCatalog(), record, Optional.ofNullable(input.archive()))
            .name();
    resolver(record.volume()).firstArchiveUsing(input.to(), List.of(source));
    requireNoSeed(input);
    return ReplicatePlan.forBucketUpload(
        head, record, source, input.to(), RateParser.parse(input.rateLimit()));
  }

  ReplicatePlan planFetch(VolumeRecord record, ReplicateWorkflow.Input input)
      throws BackstayException {
    BucketArchiveSelector choice = resolver(record.volume());
    ReplicatePlan.resolveDestination(choice.view(), input.to(), Optional.empty());
    String archive = choice.firstArchiveUsing(input.archive(), List.of(input.to()));
    requireNoSeed(input);
    Point point = find(archive, input.archive(), record, input.pointSelector()).point();
    boolean isSourceLost =
        new ServerQueries(calls)
            .volumeInfoIfReachable(record.volume(), List.of(record.storage())).values().stream()
                .allMatch(Optional::isEmpty);
    return ReplicatePlan.forBucketDownload(
        head,
        record,
        archive,
        RateParser.parse(input.rateLimit()),
        ActivityRpcClient.existingVolume(choice.replies().get(archive), record.volume()),
        new ReplicatePlan.BucketDownload(
            new BucketDownloadEstimate(input.archive(), point.storedBytes()),
            point.gid(),
            isSourceLost));
  }

  private static void requireNoSeed(ReplicateWorkflow.Input input) throws BackstayException {
    if (input.seed() != null)
      throw ErrorCode.BAD_INPUT.exception("a seed file cannot be used with a bucket");
  }

  private ChosenPoint find(String archive, String bucket, VolumeRecord record, PointSelector which)
      throws BackstayException {
    try {
      return PointFinder.resolve(
          record.volume(),
          which.toQuery(record),
          list -> page(archive, new BucketCommand.ListBucketPoints(bucket, list)));
    } catch (BackstayException e) {
      throw BucketArchiveSelector.toBucketPointNotFound(e, record.volume(), bucket);
    } catch (InterruptedException e) {
      throw new IllegalStateException("an activity's calls handle their own interrupts", e);
    }
  }

  /** The archive waits a few seconds for the store before each refusal, so this does not spin. */
  private List<Point> page(String archive, Command list) {
    while (true) {
      try {
        return calls.call(archive, list, Reply.Points.class).points();
      } catch (ApplicationFailure e) {
        if (!ApplicationFailures.hasCode(e, ErrorCode.PENDING)) throw e;
      }
    }
  }

  /** The volumes of a retention schedule for a bucket: those that have points in it. */
  List<String> volumesForRetention(ForEachVolumeWorkflow.Input input, Instant now) {
    CatalogView view = calls.fetchCatalog();
    String bucket = String.valueOf(input.with().get("archive"));
    boolean isAutomatic = RetentionScheduleResolver.isAutomatic(input.run(), input.with());
    RetentionScheduleResolver schedules =
        new RetentionScheduleResolver(isAutomatic ? calls.fetchSchedules() : List.of());
    Predicate<String> isWanted = Names.selectorPattern(input.volumes()).asMatchPredicate();
    return new BucketArchiveSelector(
            view, new ServerQueries(calls).listVolumes(BucketArchiveSelector.allArchiveNames(view)))
        .copiesInBucket(bucket).stream()
            .filter(copy -> copy.neededBytes() + copy.expiredBytes() + copy.points() > 0)
            .filter(
                copy -> isWanted.test(copy.volume()) && view.volumes().containsKey(copy.volume()))
            .filter(copy ->
                !isAutomatic
                    || schedules.isDue(
                        view.volumes().get(copy.volume()), bucket, copy.retention(), now))
            .map(BucketInfo.UploadedVolume::volume)
            .distinct()
            .sorted()
            .toList();
  }
}
