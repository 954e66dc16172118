package io.backstay.archive.bucket;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.intake.Intakes;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.KnownDamage;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.PieceUpload;
import io.backstay.model.BucketWork;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.WorkResult;
import io.backstay.server.DestroyCheck;
import io.backstay.server.RoleParts;
import io.backstay.transfer.Transfer;
import io.backstay.volume.GrantUse;
import io.backstay.volume.OperationRole;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * The operations of an archive that use a bucket. A store that is down or throttles makes the
 * operation wait and retry. Every other failure of the store ends it with a refusal.
 */
public record BucketTasks(ArchiveParts at, Buckets buckets, Intakes intakes)
    implements Task<ArchiveVolume, BucketWork> {
  private static final Duration TURN_LOOK_EVERY = Duration.ofMillis(200);

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, BucketWork work)
      throws RefusedException, IOException {
    AttachedBucket bucket = buckets.named(work.bucket());
    switch (work) {
      case BucketWork.UploadPoints _ -> {
        bucket.requireWritable();
        if (at.points().of(before).newest().isEmpty())
          throw new RefusedException(
              Refusal.of(RefusalCode.POINT_NOT_FOUND, "there is nothing to replicate")
                  .attempted("upload %s to %s".formatted(before.volume(), work.bucket()))
                  .next("backstay backup full " + before.volume()));
      }
      case BucketWork.RetainInBucket _ -> bucket.requireWritable();
      case BucketWork.SetBucketRetention set -> {
        bucket.requireWritable();
        return new GrantUse(parts()).use(before, start, "retain", set.target());
      }
      case BucketWork.FetchPoint _,
          BucketWork.VerifyBucketPoint _,
          BucketWork.DrillBucketPoint _ -> {}
    }
    return before;
  }

  private RoleParts parts() {
    return at.parts();
  }

  @Override
  public OperationRole.Conclusion<ArchiveVolume> attempt(
      RunningOperation operation, BucketWork work)
      throws RefusedException, IOException, InterruptedException {
    AttachedBucket bucket = buckets.named(work.bucket());
    ProtectionRecord record = buckets.record(operation.volume());
    var reads =
        new BucketReads(at, buckets.watchOf(work.bucket()), buckets.memory(), operation, record);
    try {
      WorkResult result =
          switch (work) {
            case BucketWork.UploadPoints upload ->
                upload(operation, bucket, bucket.seriesOf(record), upload);
            case BucketWork.RetainInBucket retain ->
                retain(operation, bucket, bucket.seriesOf(record), retain);
            case BucketWork.SetBucketRetention set -> {
              bucket
                  .seriesOf(record)
                  .change(state -> state.keeping(set.policy(), parts().time().now()));
              yield new WorkResult.RetentionSet();
            }
            case BucketWork.FetchPoint fetch -> reads.fetch(fetch, intakes);
            case BucketWork.VerifyBucketPoint verify -> reads.verify(verify.gid());
            case BucketWork.DrillBucketPoint drill -> reads.drill(drill.gid());
          };
      return new OperationRole.Conclusion<>(result, before -> before);
    } catch (BucketException e) {
      // A waiting run shows only the message, so that must contain the cause.
      Refusal refusal = e.refusal();
      throw new RefusedException(
          e.isTemporary()
              ? new Refusal(refusal.code(), e.getMessage(), refusal.attempted(), "", refusal.next())
              : refusal);
    } finally {
      bucket.saveUsage();
    }
  }

  private WorkResult upload(
      RunningOperation operation,
      AttachedBucket bucket,
      Series series,
      BucketWork.UploadPoints work)
      throws RefusedException, IOException, InterruptedException {
    operation.step("connecting to " + work.bucket(), 0);
    try {
      ObjectLocks locks = bucket.beginWriting();
      try (Series.Open open = awaitTurn(operation, series)) {
        bucket.updateGroupCopies(locks);
        Transfer transfer = new Uploading(operation, series, buckets, work.bucket());
        SeriesUpload.Steps steps =
            (record, offset) -> {
              operation.checkpoint();
              operation.step(
                  "uploading point %d to %s as %s"
                      .formatted(
                          record.point().gid(),
                          work.bucket(),
                          record.base().isEmpty() ? "a full image" : "a diff"),
                  record.point().sizeBytes());
              operation.beginAt(offset);
            };
        SeriesUpload.Result done =
            new SeriesUpload(
                    open,
                    new SeriesObjects(open, bucket.bucket(), locks, buckets.memory(), operation),
                    new ArchivedPoints(at, operation.volume(), work.bucket() + "/" + open.medium()),
                    new PieceUpload(
                        bucket.bucket(),
                        buckets.memory(),
                        PieceUpload.Limits.DEFAULT,
                        locks,
                        transfer,
                        work.bytesPerSecondMax()),
                    steps,
                    parts().config().name())
                // Older points may depend on the damage, so they would stop every upload.
                .run(work.newestOnly() || KnownDamage.isKnown(at.store().get(operation.volume())));
        series.change(state -> state.uploadedAt(parts().time().now()));
        series.trouble = Optional.empty();
        return new WorkResult.Replicated(
            done.way(), done.gid(), done.points(), operation.bytesSent(), operation.seconds());
      }
    } catch (BucketException e) {
      series.trouble = Optional.of(e.refusal());
      throw e;
    }
  }

  /**
   * Ends the report of a failed attempt as soon as the next attempt has stored a piece, and ends
   * the upload if its bucket is removed.
   */
  private record Uploading(
      RunningOperation operation, Series series, Buckets buckets, String bucket)
      implements Transfer {
    @Override
    public void moved(long upTo, long bytes) {
      if (bytes > 0) series.trouble = Optional.empty();
      operation.moved(upTo, bytes);
    }

    @Override
    public void durable(long upTo) {
      operation.durable(upTo);
    }

    @Override
    public void checkpoint() throws RefusedException {
      operation.checkpoint();
      buckets.watchOf(bucket);
    }
  }

  private WorkResult retain(
      RunningOperation operation,
      AttachedBucket bucket,
      Series series,
      BucketWork.RetainInBucket work)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    if (series.state().policy().isEmpty()) {
      if (work.shared().isEmpty())
        throw new RefusedException(
            Refusal.of(RefusalCode.WRONG_STATE, "the bucket has no retention policy for the volume")
                .attempted("remove old points of %s from %s".formatted(volume, work.bucket()))
                .found("all points stay")
                .next(
                    "backstay retention set %s --archive %s --keep-daily 14"
                        .formatted(volume, work.bucket())));
      RetentionPolicy shared = parts().grants().checkShared(work.shared().get(), volume);
      series.change(state -> state.sharing(shared, parts().time().now()));
    }
    ObjectLocks locks = bucket.beginWriting();
    try (Series.Open open = awaitTurn(operation, series)) {
      new DestroyCheck(parts().servers())
          .requireExpiry(volume, operation.operation(), parts().time().now());
      operation.step("removing expired points from " + work.bucket(), 0);
      int before = open.uploads().best().size();
      // After a suspicious rewrite, the old points may be the only good ones (rule U14).
      if (at.points().rewrite(at.store().get(volume)).isEmpty())
        new SeriesObjects(open, bucket.bucket(), locks, buckets.memory(), operation)
            .retain(parts().time().now());
      int after = open.uploads().best().size();
      return new WorkResult.Retained(after, before - after, operation.seconds());
    } catch (BucketException e) {
      // The check tries the unfinished deletions again, and reports their failure to doctor.
      if (!e.isTemporary()) buckets.watchOf(work.bucket()).checkNow();
      throw e;
    }
  }

  private Series.Open awaitTurn(RunningOperation operation, Series series)
      throws RefusedException, IOException, InterruptedException {
    while (true) {
      Optional<Series.Open> open = series.tryToOpen();
      if (open.isPresent()) return open.get();
      operation.step("waiting for other work on the volume's copy in the bucket", 0);
      operation.checkpoint();
      parts().time().sleep(TURN_LOOK_EVERY);
    }
  }
}
