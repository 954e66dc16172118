package io.backstay.archive.bucket;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.ingest.ImageIngestService;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DamageAssessor;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.PieceUploader;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketWork;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.operation.GrantRedeemer;
import io.backstay.operation.OperationHandler;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.ServerContext;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.Command;
import io.backstay.wire.SharedRetentionLookup;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The operations of an archive that use a bucket. A store that is down or throttles makes the
 * operation wait and retry. Every other failure of the store ends it with a refusal.
 */
public final class BucketTaskRunner implements OperationTask<ArchiveVolumeMetadata, BucketWork> {
  private static final Duration LOCK_POLL_INTERVAL = Duration.ofMillis(200);

  private final ArchiveContext archive;
  private final BucketRegistry buckets;
  private final ImageIngestService ingestService;

  public BucketTaskRunner(
      ArchiveContext archive, BucketRegistry buckets, ImageIngestService ingestService) {
    this.archive = archive;
    this.buckets = buckets;
    this.ingestService = ingestService;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, BucketWork work)
      throws BackstayException, IOException {
    AttachedBucket bucket = buckets.require(work.bucket());
    switch (work) {
      case BucketWork.UploadPoints _ -> {
        bucket.requireWritable();
        if (archive.points().restorablePoints(before).newest().isEmpty())
          throw ErrorCode.POINT_NOT_FOUND
              .exception("there is nothing to replicate")
              .attempted("upload %s to %s".formatted(before.volume(), work.bucket()))
              .next("backstay backup full " + before.volume());
      }
      case BucketWork.RetainInBucket _ -> bucket.requireWritable();
      case BucketWork.SetBucketRetention set -> {
        bucket.requireWritable();
        return new GrantRedeemer(context()).redeem(before, start, "retain", set.grantTarget());
      }
      case BucketWork.FetchPoint _,
          BucketWork.VerifyBucketPoint _,
          BucketWork.DrillBucketPoint _ -> {}
    }
    return before;
  }

  private ServerContext context() {
    return archive.context();
  }

  @Override
  public OperationHandler.Completion<ArchiveVolumeMetadata> attempt(
      RunningOperation operation, BucketWork work)
      throws BackstayException, IOException, InterruptedException {
    AttachedBucket bucket = buckets.require(work.bucket());
    VolumeRecord record = buckets.volumeRecord(operation.volume());
    var reads =
        new BucketDownloadTasks(
            archive,
            buckets.monitorOf(work.bucket()),
            buckets.pieceBufferPool(),
            operation,
            record);
    try {
      WorkResult result =
          switch (work) {
            case BucketWork.UploadPoints upload ->
                upload(operation, bucket, bucket.findOrCreateSeries(record), upload);
            case BucketWork.RetainInBucket retain ->
                retain(operation, bucket, bucket.findOrCreateSeries(record), retain);
            case BucketWork.SetBucketRetention set -> {
              bucket
                  .findOrCreateSeries(record)
                  .updateState(state -> state.withPolicy(set.policy(), context().env().now()));
              yield new WorkResult.RetentionSet();
            }
            case BucketWork.FetchPoint fetch -> reads.fetch(fetch, ingestService);
            case BucketWork.VerifyBucketPoint verify -> reads.verify(verify.gid());
            case BucketWork.DrillBucketPoint drill -> reads.drill(drill.gid());
          };
      return new OperationHandler.Completion<>(result, before -> before);
    } catch (BucketException e) {
      // A waiting run shows only the message, so that must contain the cause.
      ErrorInfo error = e.error();
      throw new BackstayException(
          e.isTemporary()
              ? new ErrorInfo(error.code(), e.getMessage(), error.attempted(), "", error.next())
              : error);
    } finally {
      bucket.saveUsage();
    }
  }

  private WorkResult upload(
      RunningOperation operation,
      AttachedBucket bucket,
      SeriesMetadataStore series,
      BucketWork.UploadPoints work)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("connecting to " + work.bucket(), 0);
    try {
      ObjectLockPolicy locks = bucket.beginWriting();
      try (SeriesMetadataStore.Writer writer = awaitSeriesLock(operation, series)) {
        bucket.uploadKitAndCatalog(locks);
        TransferListener transfer = new UploadListener(operation, series, buckets, work.bucket());
        SeriesUploader.UploadStartListener listener =
            (record, offset) -> {
              operation.throwIfStopped();
              operation.setStep(
                  "uploading point %d to %s as %s"
                      .formatted(
                          record.point().gid(),
                          work.bucket(),
                          record.base().isEmpty() ? "a full image" : "a diff"),
                  record.point().sizeBytes());
              operation.beginAttemptAtOffset(offset);
            };
        SeriesUploader.Result done =
            new SeriesUploader(
                    writer,
                    new SeriesObjectMaintainer(
                        writer, bucket.bucket(), locks, buckets.pieceBufferPool(), operation),
                    new ArchiveUploadSource(
                        archive, operation.volume(), work.bucket() + "/" + writer.medium()),
                    new PieceUploader(
                        bucket.bucket(),
                        buckets.pieceBufferPool(),
                        PieceUploader.Limits.DEFAULT,
                        locks,
                        transfer,
                        work.bytesPerSecondMax()),
                    listener,
                    context().config().name())
                // Older points may depend on the damage, so they would stop every upload.
                .run(
                    work.newestOnly()
                        || DamageAssessor.hasKnownDamage(archive.store().get(operation.volume())));
        series.updateState(state -> state.withUploadTime(context().env().now()));
        series.error = Optional.empty();
        return new WorkResult.Replicated(
            done.transferKind(),
            done.gid(),
            done.points(),
            operation.bytesSent(),
            operation.elapsedSeconds());
      }
    } catch (BucketException e) {
      series.error = Optional.of(e.error());
      throw e;
    }
  }

  /**
   * Ends the report of a failed attempt as soon as the next attempt has stored a piece, and ends
   * the upload if its bucket is removed.
   */
  private static final class UploadListener implements TransferListener {
    private final RunningOperation operation;
    private final SeriesMetadataStore series;
    private final BucketRegistry buckets;
    private final String bucket;

    UploadListener(
        RunningOperation operation,
        SeriesMetadataStore series,
        BucketRegistry buckets,
        String bucket) {
      this.operation = operation;
      this.series = series;
      this.buckets = buckets;
      this.bucket = bucket;
    }

    @Override
    public void onTransferred(long upTo, long bytes) {
      if (bytes > 0) series.error = Optional.empty();
      operation.onTransferred(upTo, bytes);
    }

    @Override
    public void onDurable(long upTo) {
      operation.onDurable(upTo);
    }

    @Override
    public void throwIfStopped() throws BackstayException {
      operation.throwIfStopped();
      buckets.monitorOf(bucket);
    }
  }

  private WorkResult retain(
      RunningOperation operation,
      AttachedBucket bucket,
      SeriesMetadataStore series,
      BucketWork.RetainInBucket work)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    if (series.state().policy().isEmpty()) {
      if (work.shared().isEmpty())
        throw ErrorCode.WRONG_STATE
            .exception("the bucket has no retention policy for the volume")
            .attempted("remove old points of %s from %s".formatted(volume, work.bucket()))
            .found("all points stay")
            .next(
                "backstay retention set %s --archive %s --keep-daily 14"
                    .formatted(volume, work.bucket()));
      RetentionPolicy shared =
          context().grantVerifier().verifySharedRetention(work.shared().get(), volume);
      List<RetentionPolicy> policies =
          SharedRetentionLookup.withOverlapping(
              context().servers(), shared, volume, Optional.of(work.bucket()));
      series.updateState(state -> {
        for (RetentionPolicy policy : policies)
          state = state.withSharedPolicy(policy, context().env().now());
        return state;
      });
    }
    ObjectLockPolicy locks = bucket.beginWriting();
    try (SeriesMetadataStore.Writer writer = awaitSeriesLock(operation, series)) {
      new DestroyAuthoriser(context().servers())
          .authoriseExpiry(volume, operation.operationId(), context().env().now());
      operation.setStep("removing expired points from " + work.bucket(), 0);
      int before = writer.uploads().bestPerPoint().size();
      // After a suspicious rewrite, the old points may be the only good ones.
      if (buckets.findRansomwareAlert(volume).isEmpty())
        new SeriesObjectMaintainer(
                writer, bucket.bucket(), locks, buckets.pieceBufferPool(), operation)
            .applyRetention(context().env().now());
      int after = writer.uploads().bestPerPoint().size();
      return new WorkResult.Retained(after, before - after, operation.elapsedSeconds());
    } catch (BucketException e) {
      // The check tries the unfinished deletions again, and reports their failure to doctor.
      if (!e.isTemporary()) buckets.monitorOf(work.bucket()).requestCheck();
      throw e;
    }
  }

  private SeriesMetadataStore.Writer awaitSeriesLock(
      RunningOperation operation, SeriesMetadataStore series)
      throws BackstayException, IOException, InterruptedException {
    while (true) {
      Optional<SeriesMetadataStore.Writer> open = series.tryOpenWriter();
      if (open.isPresent()) return open.get();
      operation.setStep("waiting for other work on the volume's copy in the bucket", 0);
      operation.throwIfStopped();
      context().env().sleep(LOCK_POLL_INTERVAL);
    }
  }
}
