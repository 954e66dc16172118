package io.backstay.archive.bucket;

import io.backstay.archive.images.PointImage;
import io.backstay.archive.intake.FetchIntake;
import io.backstay.archive.intake.Intakes;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PointDownload;
import io.backstay.bucket.PointRecord;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BucketWork;
import io.backstay.model.Bytes;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.WorkResult;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Directory;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.RoleParts;
import io.backstay.transfer.DeviceRanges;
import io.backstay.transfer.Range;
import io.backstay.transfer.RangeSource;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** The operations that download a point: fetching it into the archive, verifying, and drills. */
record BucketReads(
    ArchiveParts at,
    BucketWatch watch,
    PieceMemory memory,
    RunningOperation operation,
    ProtectionRecord record) {
  /** Differs from the file of a local drill, which may run at the same time. */
  private static final String DRILL_FILE = "bucket-drill-%s.raw";

  /** What is done with a download. */
  private interface Download {
    void run() throws RefusedException, IOException, InterruptedException;
  }

  private AttachedBucket bucket() {
    return watch.attached();
  }

  private String name() {
    return bucket().settings().name();
  }

  WorkResult fetch(BucketWork.FetchPoint work, Intakes intakes)
      throws RefusedException, IOException, InterruptedException {
    PointUploads uploads = find(work.gid());
    boolean isNew = !new ArchivedPoints(at, record.volume(), name()).has(uploads.first().point());
    if (isNew) uploads.downloadAny(stored -> noteDamage(() -> fetch(stored, work, intakes)));
    return new WorkResult.Replicated(
        WorkResult.Way.FETCH,
        work.gid(),
        isNew ? 1 : 0,
        operation.bytesSent(),
        operation.seconds());
  }

  private void fetch(StoredPoint stored, BucketWork.FetchPoint work, Intakes intakes)
      throws RefusedException, IOException, InterruptedException {
    PointRecord found = stored.record();
    intakes.fetch(
        operation,
        new FetchIntake.Wanted(found.id(), found.point(), found.origin(), stored.downloadBytes()),
        (image, from, transfer) -> {
          begin(stored, from);
          new PointDownload(bucket().bucket(), memory, transfer, work.bytesPerSecondMax())
              .restore(stored, image, from);
        });
  }

  WorkResult verify(long gid) throws RefusedException, IOException, InterruptedException {
    StoredPoint stored = find(gid).first();
    long from = operation.durableUpTo();
    begin(stored, from);
    noteDamage(
        () -> new PointDownload(bucket().bucket(), memory, operation, 0).verify(stored, from));
    noteVerified();
    return new WorkResult.Verified(gid, stored.downloadBytes(), operation.seconds());
  }

  /** After a crash, the next attempt starts over, so the timing covers a complete restore. */
  WorkResult drill(long gid) throws RefusedException, IOException, InterruptedException {
    RoleParts parts = at.parts();
    long begun = parts.time().nanos();
    StoredPoint stored = find(gid).first();
    Point point = stored.record().point();
    Directory directory = at.store().directory(record.volume());
    String file = DRILL_FILE.formatted(name());
    long compared;
    try (BlockDevice scratch = directory.createDevice(file, point.sizeBytes())) {
      directory.requireRoom(stored.downloadBytes());
      begin(stored, 0);
      noteDamage(() ->
          new PointDownload(bucket().bucket(), memory, operation, 0).restore(stored, scratch, 0));
      compared =
          new ArchivedPoints(at, record.volume(), name()).has(point) ? compare(scratch, point) : 0;
    } catch (NoSpaceException e) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.TOO_SMALL,
                  "there is not enough space for a second copy of the volume")
              .attempted("restore %s from %s to a scratch file".formatted(record.volume(), name()))
              .found(e.getMessage())
              .next(
                  "free some space, or check the point without storing it: backstay verify %s --archive %s"
                      .formatted(record.volume(), name())));
    } finally {
      directory.delete(file);
    }
    noteVerified();
    return new WorkResult.Drilled(
        gid,
        parts.config().node(),
        parts.release(),
        Math.max(0, Duration.between(point.time(), operation.entry().started()).toMillis())
            / 1000.0,
        compared,
        (parts.time().nanos() - begun) / 1e9,
        Optional.of(name()));
  }

  /** Compares the restored file with the archive's own copy. Returns the number of bytes. */
  private long compare(BlockDevice scratch, Point point)
      throws RefusedException, IOException, InterruptedException {
    operation.step("comparing with the archive's own copy", point.sizeBytes());
    operation.beginAt(0);
    RangeSource restored = new DeviceRanges(scratch);
    try (PointImage own = at.points().open(record.volume(), point.gid())) {
      for (long offset = 0;
          offset < point.sizeBytes();
          operation.durable(Math.min(offset, point.sizeBytes()))) {
        operation.checkpoint();
        long next = Math.min(own.nextData(offset), restored.nextData(offset));
        if (next == offset && !hash(own, offset).equals(hash(restored, offset)))
          throw new RefusedException(
              Refusal.of(
                      RefusalCode.VERIFICATION_FAILED,
                      "point %d in %s differs from the archive's copy"
                          .formatted(point.gid(), name()))
                  .found("the range of 1 MiB at byte %d differs".formatted(offset))
                  .next(
                      "check the archive's copy with 'backstay verify %s --source'; if it is right, add the bucket again under a new prefix"
                          .formatted(record.volume())));
        offset = Math.max(next, offset + Message.ImageChunk.RANGE_BYTES);
      }
    }
    return point.sizeBytes();
  }

  /** Empty for a range of zeroes. */
  private Optional<Bytes> hash(RangeSource source, long offset)
      throws IOException, InterruptedException {
    if (!(source.read(offset, at.parts().pool().take()) instanceof Range.Chunk data))
      return Optional.empty();
    data.payload().close();
    return Optional.of(data.chunk().sourceHash());
  }

  private PointUploads find(long gid) throws RefusedException, IOException, InterruptedException {
    operation.step("listing the points in " + name(), 0);
    return bucket().points(record).stream()
        .filter(one -> one.first().point().gid() == gid)
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.POINT_NOT_FOUND,
                        "%s has no point of %s with gid %d".formatted(name(), record.volume(), gid))
                    .next(
                        "backstay point list %s --archive %s".formatted(record.volume(), name()))));
  }

  private void begin(StoredPoint stored, long from) {
    operation.step(
        "downloading point %d from %s".formatted(stored.record().point().gid(), name()),
        stored.downloadBytes());
    operation.beginAt(from);
  }

  /** If the damaged object belongs to this archive's series, the next upload must avoid it. */
  private void noteDamage(Download download)
      throws RefusedException, IOException, InterruptedException {
    try {
      download.run();
    } catch (BucketException e) {
      Optional<Series> series = bucket().find(record);
      if (e.isDamage() && series.isPresent())
        series.get().suspect(e.object().orElseThrow(), e.refusal().found());
      throw e;
    }
  }

  private void noteVerified() throws IOException {
    bucket().seriesOf(record).change(state -> state.verifiedAt(at.parts().time().now()));
  }
}
