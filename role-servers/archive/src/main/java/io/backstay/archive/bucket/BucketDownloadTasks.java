package io.backstay.archive.bucket;

import io.backstay.archive.images.PointImage;
import io.backstay.archive.ingest.BucketFetchIngest;
import io.backstay.archive.ingest.ImageIngestService;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PointDownloader;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketWork;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangeSource;
import io.backstay.transfer.SparseFileSource;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** The operations that download a point: fetching it into the archive, verifying, and drills. */
final class BucketDownloadTasks {
  /** Differs from the file of a local drill, which may run at the same time. */
  private static final String DRILL_FILE = "bucket-drill-%s.raw";

  private final ArchiveContext archive;
  private final BucketMonitor monitor;
  private final PieceBufferPool memory;
  private final RunningOperation operation;
  private final VolumeRecord record;

  BucketDownloadTasks(
      ArchiveContext archive,
      BucketMonitor monitor,
      PieceBufferPool memory,
      RunningOperation operation,
      VolumeRecord record) {
    this.archive = archive;
    this.monitor = monitor;
    this.memory = memory;
    this.operation = operation;
    this.record = record;
  }

  /** What is done with a download. */
  private interface DownloadAction {
    void run() throws BackstayException, IOException, InterruptedException;
  }

  private AttachedBucket bucket() {
    return monitor.attached();
  }

  private String name() {
    return bucket().settings().name();
  }

  WorkResult fetch(BucketWork.FetchPoint work, ImageIngestService ingestService)
      throws BackstayException, IOException, InterruptedException {
    PointUploads uploads = find(work.gid());
    boolean isNew =
        !new ArchiveUploadSource(archive, record.volume(), name())
            .contains(uploads.first().point());
    if (isNew)
      uploads.downloadFirstUndamaged(
          stored -> recordDamage(() -> fetch(stored, work, ingestService)));
    return new WorkResult.Replicated(
        WorkResult.ReplicationMethod.FETCH,
        work.gid(),
        isNew ? 1 : 0,
        operation.bytesSent(),
        operation.elapsedSeconds());
  }

  private void fetch(
      StoredPoint stored, BucketWork.FetchPoint work, ImageIngestService ingestService)
      throws BackstayException, IOException, InterruptedException {
    PointRecord found = stored.record();
    ingestService.ingestFromBucket(
        operation,
        new BucketFetchIngest.FetchRequest(
            found.id(), found.point(), found.origin(), stored.downloadBytes()),
        (image, from, transfer) -> {
          begin(stored, from);
          new PointDownloader(bucket().bucket(), memory, transfer, work.bytesPerSecondMax())
              .restore(stored, image, from);
        });
  }

  WorkResult verify(long gid) throws BackstayException, IOException, InterruptedException {
    StoredPoint stored = find(gid).first();
    long from = operation.durableUpTo();
    begin(stored, from);
    recordDamage(
        () -> new PointDownloader(bucket().bucket(), memory, operation, 0).verify(stored, from));
    recordVerified();
    return new WorkResult.Verified(gid, stored.downloadBytes(), operation.elapsedSeconds());
  }

  /** After a crash, the next attempt starts over, so the timing covers a complete restore. */
  WorkResult drill(long gid) throws BackstayException, IOException, InterruptedException {
    ServerContext context = archive.context();
    long begun = context.env().nanoTime();
    StoredPoint stored = find(gid).first();
    Point point = stored.record().point();
    Directory directory = archive.store().ensureVolumeDirectory(record.volume());
    String file = DRILL_FILE.formatted(name());
    long compared;
    try (BlockDevice scratch = directory.createDevice(file, point.sizeBytes())) {
      directory.requireSpace(stored.downloadBytes());
      begin(stored, 0);
      recordDamage(() ->
          new PointDownloader(bucket().bucket(), memory, operation, 0).restore(stored, scratch, 0));
      compared =
          new ArchiveUploadSource(archive, record.volume(), name()).contains(point)
              ? compare(scratch, point)
              : 0;
    } catch (NoSpaceException e) {
      throw ErrorCode.TOO_SMALL
          .exception("there is not enough space for a second copy of the volume")
          .attempted("restore %s from %s to a scratch file".formatted(record.volume(), name()))
          .found(e.getMessage())
          .next(
              "free some space, or check the point without storing it: backstay verify %s --archive %s"
                  .formatted(record.volume(), name()));
    } finally {
      directory.delete(file);
    }
    recordVerified();
    return new WorkResult.Drilled(
        gid,
        context.config().host(),
        context.release(),
        Math.max(0, Duration.between(point.time(), operation.ledgerEntry().started()).toMillis())
            / 1000.0,
        compared,
        (context.env().nanoTime() - begun) / 1e9,
        Optional.of(name()));
  }

  /** Compares the restored file with the archive's own copy. Returns the number of bytes. */
  private long compare(BlockDevice scratch, Point point)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("comparing with the archive's own copy", point.sizeBytes());
    operation.beginAttemptAtOffset(0);
    RangeSource restored = new SparseFileSource(scratch);
    try (PointImage own = archive.points().open(record.volume(), point.gid())) {
      for (long offset = 0;
          offset < point.sizeBytes();
          operation.onDurable(Math.min(offset, point.sizeBytes()))) {
        operation.throwIfStopped();
        long next = Math.min(own.nextDataOffset(offset), restored.nextDataOffset(offset));
        if (next == offset && !hash(own, offset).equals(hash(restored, offset)))
          throw ErrorCode.VERIFICATION_FAILED
              .exception(
                  "point %d in %s differs from the archive's copy".formatted(point.gid(), name()))
              .found("the range of 1 MiB at byte %d differs".formatted(offset))
              .next(
                  "check the archive's copy with 'backstay verify %s --source'; if it is right, add the bucket again under a new prefix"
                      .formatted(record.volume()));
        offset = Math.max(next, offset + Message.ImageChunk.RANGE_BYTES);
      }
    }
    return point.sizeBytes();
  }

  /** Empty for a range of zeroes. */
  private Optional<Bytes> hash(RangeSource source, long offset)
      throws IOException, InterruptedException {
    if (!(source.read(offset, archive.context().bufferPool().acquire())
        instanceof ImageRange.Chunk data)) return Optional.empty();
    data.payload().close();
    return Optional.of(data.chunk().sourceHash());
  }

  private PointUploads find(long gid) throws BackstayException, IOException, InterruptedException {
    operation.setStep("listing the points in " + name(), 0);
    return bucket().points(record).stream()
        .filter(uploads -> uploads.first().point().gid() == gid)
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.POINT_NOT_FOUND
                .exception(
                    "%s has no point of %s with gid %d".formatted(name(), record.volume(), gid))
                .next("backstay point list %s --archive %s".formatted(record.volume(), name())));
  }

  private void begin(StoredPoint stored, long from) {
    operation.setStep(
        "downloading point %d from %s".formatted(stored.record().point().gid(), name()),
        stored.downloadBytes());
    operation.beginAttemptAtOffset(from);
  }

  /** If the damaged object belongs to this archive's series, the next upload must avoid it. */
  private void recordDamage(DownloadAction download)
      throws BackstayException, IOException, InterruptedException {
    try {
      download.run();
    } catch (BucketException e) {
      Optional<SeriesMetadataStore> series = bucket().findSeries(record);
      if (e.isDamage() && series.isPresent())
        series.get().reportDamage(e.damagedObject().orElseThrow(), e.error().found());
      throw e;
    }
  }

  private void recordVerified() throws IOException {
    bucket()
        .findOrCreateSeries(record)
        .updateState(state -> state.withVerifyTime(archive.context().env().now()));
  }
}
