package io.backstay.archive.ingest;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.SidecarWriter;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Directory;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangePrefetcher;
import io.backstay.transfer.SparseFileSource;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Stores a point from a bucket as an image. The point keeps its identity. It may be older than the
 * archive's other points, and then does not affect the backups that continue from them. Each step
 * is durable before the next one starts:
 *
 * <pre>
 *   create the image's files, and note them as the volume's partial image
 *   download the point into the image; an interrupted attempt resumes here
 *   compute the checksums from the finished image
 *   commit the image, and hold its point
 * </pre>
 *
 * <p>The download writes all over the image, so the partial image's {@code durable} stays 0, and
 * its {@code storedBytes} counts the downloaded bytes. No backup ever continues this image, because
 * it has no log origin, and its stamp names the upload.
 */
public final class BucketFetchIngest implements TransferListener {
  /** Gives the operator time to restore from an old point before retention removes it again. */
  private static final Duration HOLD_DURATION = Duration.ofDays(7);

  /** A compromised worker must not be able to fill the disk with held images. */
  private static final int HELD_MAX = 8;

  private static final long FLUSH_INTERVAL_BYTES = 256L << 20;

  /**
   * @param upload identifies the data in the bucket, so that only the same data is resumed
   */
  public record FetchRequest(
      String upload, Point point, Message.ImageLogStart origin, long downloadBytes) {}

  /** Writes the point to the image. */
  public interface DownloadAction {
    /**
     * @param from what an earlier attempt last reported to the transfer as durable; otherwise 0
     */
    void download(BlockDevice image, long from, TransferListener transfer)
        throws BackstayException, IOException, InterruptedException;
  }

  private final ArchiveContext archive;
  private final RunningOperation operation;
  private final FetchRequest request;
  private final String volume;
  private final Directory directory;
  private volatile boolean isPreempted;
  private volatile Optional<IOException> failure = Optional.empty();
  private Optional<BlockDevice> image = Optional.empty();
  private long flushedAt;

  BucketFetchIngest(ArchiveContext archive, RunningOperation operation, FetchRequest request)
      throws IOException {
    this.archive = archive;
    this.operation = operation;
    this.request = request;
    this.volume = operation.volume();
    this.directory = archive.store().ensureVolumeDirectory(volume);
  }

  void run(DownloadAction downloadAction)
      throws BackstayException, IOException, InterruptedException {
    requireFits();
    requireHoldQuota();
    PartialImage partial = continueOrBegin();
    directory.requireSpace(request.downloadBytes - partial.storedBytes());
    long storedBytes;
    try (ImageFiles files = ImageFiles.open(directory, partial.serial(), partial.sizeBytes())) {
      image = Optional.of(files.image());
      flushedAt = partial.storedBytes();
      downloadAction.download(files.image(), flushedAt, this);
      throwIfStopped();
      storedBytes = computeChecksums(files);
    }
    Point point = PointBuilder.builder(request.point).storedBytes(storedBytes).build();
    ImageRecord complete =
        new ImageRecord(
            partial.serial(), operation.operationId(), point, ImageCutInterval.of(request.origin));
    Hold hold =
        new Hold(
            Hold.holdIdForFetchedPoint(point.gid()),
            point.gid(),
            archive.context().holdClock().now().plus(HOLD_DURATION));
    archive
        .store()
        .updateOrRefuse(
            volume,
            before -> {
              boolean isNewest =
                  archive.points().restorablePoints(before).highestGidIncludingDirty().orElse(-1)
                      < point.gid();
              return (isNewest
                      ? before
                          .withPendingSession(request.origin.session())
                          .withCommittedImage(complete)
                      : before.withCommittedOlderImage(complete))
                  .withHold(hold);
            });
  }

  /** Gids put the points in order, so an old point with a high gid would pass for the newest. */
  private void requireFits() throws BackstayException, IOException {
    RestorablePoints own = archive.points().restorablePoints(volume);
    Point point = request.point;
    Optional<Point> conflict =
        own.findIncludingDeleted(point.gid())
            .or(() ->
                own.newestUpTo(point.gid())
                    .filter(earlier ->
                        earlier.earliestPossibleTime().isAfter(point.latestPossibleTime())));
    if (conflict.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception("the point does not fit among the archive's points")
        .attempted("fetch gid %d of %s, dated %s".formatted(point.gid(), volume, point.time()))
        .found(
            "the archive has gid %d, dated %s"
                .formatted(conflict.get().gid(), conflict.get().time()))
        .next(
            "if that point was deleted, use 'backstay point undelete'; otherwise write the bucket's point to a file: backstay bucket restore --help");
  }

  private void requireHoldQuota() throws BackstayException {
    List<Hold> held =
        archive.store().get(volume).holds().stream()
            .filter(hold ->
                hold.operation().equals(Hold.holdIdForFetchedPoint(hold.gid()))
                    && !archive.context().holdClock().isExpired(hold.expiry()))
            .toList();
    if (held.size() < HELD_MAX) return;
    throw ErrorCode.HELD
        .exception(
            "the archive already keeps %d fetched points of %s".formatted(held.size(), volume))
        .found("each is a whole image, and is kept for %d days".formatted(HOLD_DURATION.toDays()))
        .next("write the point to a file instead: backstay bucket restore --help");
  }

  private PartialImage continueOrBegin() throws IOException {
    ArchiveVolumeMetadata now = archive.store().get(volume);
    ChangeStamp stamp = new ChangeStamp("upload " + request.upload);
    Optional<PartialImage> old = now.partial().filter(image -> image.stamp().equals(stamp));
    if (old.isPresent() && directory.exists(ImageFiles.rawFileName(old.get().serial())))
      return old.get();
    long sizeBytes = request.point.sizeBytes();
    ImageFiles.create(directory, now.nextSerial(), sizeBytes).close();
    var begun =
        new PartialImage(
            now.nextSerial(),
            operation.operationId(),
            sizeBytes,
            stamp,
            0,
            0,
            archive.context().env().now(),
            Optional.empty(),
            0L);
    ImageFiles.deleteOrphans(
        directory, archive.store().update(volume, before -> before.withPartialImage(begun)));
    return begun;
  }

  /** Returns the size of the image's data. */
  private long computeChecksums(ImageFiles files)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("computing checksums", files.sizeBytes());
    operation.beginAttemptAtOffset(0);
    long storedBytes = 0;
    try (RangePrefetcher ranges =
            new RangePrefetcher(
                archive.context().env(),
                archive.context().bufferPool(),
                new SparseFileSource(files.image()),
                0);
        SidecarWriter entries = new SidecarWriter(files.sidecar())) {
      for (Optional<ImageRange> next; (next = ranges.next()).isPresent(); throwIfStopped()) {
        long first = next.get().offset() / Message.ImageChunk.RANGE_BYTES;
        if (next.get() instanceof ImageRange.Chunk data) {
          try (Payload payload = data.payload()) {
            entries.putRange(first, data.chunk(), payload.checksums());
            storedBytes += payload.sizeBytes();
          }
        } else {
          entries.putHoles(first, Math.ceilDiv(next.get().end(), Message.ImageChunk.RANGE_BYTES));
        }
        operation.onDurable(next.get().end());
      }
    }
    files.sidecar().flush();
    return storedBytes;
  }

  @Override
  public void onTransferred(long upTo, long bytes) {
    operation.onTransferred(upTo, bytes);
  }

  /** The data must be durable before the metadata says so. */
  @Override
  public void onDurable(long upTo) {
    operation.onDurable(upTo);
    if (upTo - flushedAt < FLUSH_INTERVAL_BYTES || failure.isPresent()) return;
    try {
      image.orElseThrow().flush();
      archive
          .store()
          .update(
              volume, before -> before.withPartialImageProgress(operation.operationId(), 0, upTo));
      flushedAt = upTo;
    } catch (IOException e) {
      failure = Optional.of(e);
    }
  }

  @Override
  public void throwIfStopped() throws BackstayException {
    operation.throwIfStopped();
    if (isPreempted) throw ErrorCode.BUSY.exception("a backup of the volume goes first");
    if (failure.isPresent())
      throw ErrorCode.SERVER_FAILED
          .exception("cannot store the image")
          .found(failure.get().toString());
  }

  /** Makes the fetch give way to a backup. It resumes afterwards. */
  void preempt() {
    isPreempted = true;
  }
}
