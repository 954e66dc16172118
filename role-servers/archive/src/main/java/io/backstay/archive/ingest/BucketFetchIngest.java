package io.backstay.archive.ingest;

import io.backstay.archive.encryption.DamagedPageException;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.images.PartialImage;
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
 *   download the point into a raw file; an interrupted attempt resumes here
 *   move the data from that file into sections; an interrupted attempt resumes here too
 *   commit the image, and hold its point
 * </pre>
 *
 * <p>The download writes all over the file, so the partial image's {@code durable} stays 0 until it
 * ends, and its {@code storedBytes} counts the downloaded bytes. No backup ever continues this
 * image, because it has no log origin, and its stamp names the upload.
 */
public final class BucketFetchIngest implements TransferListener {
  /** Gives the operator time to restore from an old point before retention removes it again. */
  private static final Duration HOLD_DURATION = Duration.ofDays(7);

  /** A compromised worker must not be able to fill the disk with held images. */
  private static final int HELD_MAX = 8;

  private static final long FLUSH_INTERVAL_BYTES = 256L << 20;
  private static final String DOWNLOAD = "download.raw";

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
    ImageFiles files = ImageFiles.open(directory, partial.ref());
    long storedBytes;
    try (BlockDevice raw = files.directory().openDevice(DOWNLOAD)) {
      if (partial.durable() == 0) {
        directory.requireSpace(request.downloadBytes - partial.storedBytes());
        image = Optional.of(raw);
        flushedAt = partial.storedBytes();
        downloadAction.download(raw, flushedAt, this);
        throwIfStopped();
        raw.flush();
      }
      storedBytes = moveToSections(raw, files, partial);
    } catch (DamagedPageException e) {
      // A crash can tear an encrypted page that also holds data from before the last checkpoint.
      files.directory().delete(DOWNLOAD);
      throw new IOException("the download starts over: " + e.getMessage(), e);
    }
    files.directory().delete(DOWNLOAD);
    files.directory().sync();
    Point point = PointBuilder.builder(request.point).storedBytes(storedBytes).build();
    ImageRecord complete =
        new ImageRecord(
            partial.ref(), operation.operationId(), point, ImageCutInterval.of(request.origin));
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
    if (old.isPresent() && hasFiles(old.get())) return old.get();
    long sizeBytes = request.point.sizeBytes();

    var begun =
        new PartialImage(
            now.nextSerial(),
            archive.images().newId(),
            operation.operationId(),
            sizeBytes,
            stamp,
            0,
            0,
            archive.context().env().now(),
            Optional.empty(),
            0L);
    Directory created = ImageFiles.create(directory, begun.ref()).directory();
    created.createDevice(DOWNLOAD, sizeBytes).close();
    created.sync();
    archive
        .diffStores()
        .deleteOrphanedImages(
            archive.store().update(volume, before -> before.withPartialImage(begun)));
    return begun;
  }

  private boolean hasFiles(PartialImage partial) throws IOException {
    try {
      ImageFiles files = ImageFiles.open(directory, partial.ref());
      files.requireResumable();
      return files.directory().exists(DOWNLOAD);
    } catch (CorruptImageException e) {
      return false;
    }
  }

  /** Frees each part of the raw file once its sections are durable. Returns the data's size. */
  private long moveToSections(BlockDevice raw, ImageFiles files, PartialImage partial)
      throws BackstayException, IOException, InterruptedException {
    long durable = partial.durable();
    operation.setStep("storing the image", partial.sizeBytes());
    operation.beginAttemptAtOffset(durable);
    try (ImageSink sink =
            new ImageSink(
                archive.images(),
                files,
                durable == 0 ? 0 : partial.storedBytes(),
                this::recordProgress);
        RangePrefetcher ranges =
            new RangePrefetcher(
                archive.context().env(),
                archive.context().bufferPool(),
                new SparseFileSource(raw),
                durable)) {
      long pendingBytes = 0;
      for (Optional<ImageRange> next; (next = ranges.next()).isPresent(); throwIfStopped()) {
        if (next.get() instanceof ImageRange.Chunk data) {
          try (Payload payload = data.payload()) {
            sink.write(data.chunk(), payload.checksums(), payload.bytes());
            pendingBytes += payload.sizeBytes();
          }
        }
        long end = next.get().end();
        if (pendingBytes < ImageRef.SECTION_BYTES && end < partial.sizeBytes()) continue;
        sink.makeDurable(end);
        raw.zero(durable, end - durable);
        operation.onDurable(end);
        durable = end;
        pendingBytes = 0;
      }
      return sink.storedBytes();
    }
  }

  private void recordProgress(long durable, long storedBytes) throws IOException {
    archive
        .store()
        .update(
            volume,
            before ->
                before.withPartialImageProgress(operation.operationId(), durable, storedBytes));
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
      recordProgress(0, upTo);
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
