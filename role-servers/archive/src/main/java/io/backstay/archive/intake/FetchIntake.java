package io.backstay.archive.intake;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Generations;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.SidecarWriting;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.ChangeStamp;
import io.backstay.seam.Directory;
import io.backstay.transfer.DeviceRanges;
import io.backstay.transfer.Prefetch;
import io.backstay.transfer.Range;
import io.backstay.transfer.Transfer;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Stores a point from a bucket as an image (rule Q7). The point keeps its identity. It may be older
 * than the archive's other points, and then does not affect the backups that continue from them.
 * Each step is durable before the next one starts:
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
public final class FetchIntake implements Transfer {
  /** Gives the operator time to restore from an old point before retention removes it again. */
  private static final Duration HELD_FOR = Duration.ofDays(7);

  /** A compromised worker must not be able to fill the disk with held images (rule U9). */
  private static final int HELD_MAX = 8;

  private static final long FLUSH_EVERY_BYTES = 256L << 20;

  /**
   * @param upload identifies the data in the bucket, so that only the same data is resumed
   */
  public record Wanted(String upload, Point point, Message.LogOrigin origin, long downloadBytes) {}

  /** Writes the point to the image. */
  public interface Source {
    /**
     * @param from what an earlier attempt last reported to the transfer as durable; otherwise 0
     */
    void download(BlockDevice image, long from, Transfer transfer)
        throws RefusedException, IOException, InterruptedException;
  }

  private final ArchiveParts at;
  private final RunningOperation operation;
  private final Wanted wanted;
  private final String volume;
  private final Directory directory;
  private volatile boolean isDisplaced;
  private volatile Optional<IOException> failure = Optional.empty();
  private Optional<BlockDevice> image = Optional.empty();
  private long flushedAt;

  FetchIntake(ArchiveParts at, RunningOperation operation, Wanted wanted) throws IOException {
    this.at = at;
    this.operation = operation;
    this.wanted = wanted;
    this.volume = operation.volume();
    this.directory = at.store().directory(volume);
  }

  void run(Source source) throws RefusedException, IOException, InterruptedException {
    requireFits();
    requireFew();
    PartialImage partial = continueOrBegin();
    directory.requireRoom(wanted.downloadBytes - partial.storedBytes());
    long storedBytes;
    try (ImageFiles files = ImageFiles.open(directory, partial.serial(), partial.sizeBytes())) {
      image = Optional.of(files.image());
      flushedAt = partial.storedBytes();
      source.download(files.image(), flushedAt, this);
      checkpoint();
      storedBytes = computeChecksums(files);
    }
    Point point = PointBuilder.builder(wanted.point).storedBytes(storedBytes).build();
    Image complete =
        new Image(partial.serial(), operation.operation(), point, Generations.of(wanted.origin));
    Hold hold =
        new Hold(
            Hold.forFetched(point.gid()), point.gid(), at.parts().holdClock().now().plus(HELD_FOR));
    at.store()
        .change(
            volume,
            before -> {
              boolean isNewest = at.points().of(before).latestGid().orElse(-1) < point.gid();
              return (isNewest
                      ? before.expecting(wanted.origin.session()).commit(complete)
                      : before.insert(complete))
                  .hold(hold);
            });
  }

  /** Gids put the points in order, so an old point with a high gid would pass for the newest. */
  private void requireFits() throws RefusedException, IOException {
    RestorablePoints own = at.points().of(volume);
    Point point = wanted.point;
    Optional<Point> conflict =
        own.find(point.gid())
            .or(() ->
                own.upTo(point.gid())
                    .filter(earlier -> earlier.earliest().isAfter(point.latest())));
    if (conflict.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the point does not fit among the archive's points")
            .attempted("fetch gid %d of %s, dated %s".formatted(point.gid(), volume, point.time()))
            .found(
                "the archive has gid %d, dated %s"
                    .formatted(conflict.get().gid(), conflict.get().time()))
            .next(
                "if that point was deleted, use 'backstay point undelete'; otherwise write the bucket's point to a file: backstay bucket restore --help"));
  }

  private void requireFew() throws RefusedException {
    List<Hold> held =
        at.store().get(volume).holds().stream()
            .filter(one ->
                one.operation().equals(Hold.forFetched(one.gid()))
                    && !at.parts().holdClock().isOver(one.expiry()))
            .toList();
    if (held.size() < HELD_MAX) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.HELD,
                "the archive already keeps %d fetched points of %s".formatted(held.size(), volume))
            .found("each is a whole image, and is kept for %d days".formatted(HELD_FOR.toDays()))
            .next("write the point to a file instead: backstay bucket restore --help"));
  }

  private PartialImage continueOrBegin() throws IOException {
    ArchiveVolume now = at.store().get(volume);
    ChangeStamp stamp = new ChangeStamp("upload " + wanted.upload);
    Optional<PartialImage> old = now.partial().filter(one -> one.stamp().equals(stamp));
    if (old.isPresent() && directory.has(ImageFiles.raw(old.get().serial()))) return old.get();
    long sizeBytes = wanted.point.sizeBytes();
    ImageFiles.create(directory, now.nextSerial(), sizeBytes).close();
    var begun =
        new PartialImage(
            now.nextSerial(),
            operation.operation(),
            sizeBytes,
            stamp,
            0,
            0,
            at.parts().time().now(),
            Optional.empty(),
            0L);
    ImageFiles.deleteUnnamed(directory, at.store().update(volume, before -> before.begin(begun)));
    return begun;
  }

  /** Returns the size of the image's data. */
  private long computeChecksums(ImageFiles files)
      throws RefusedException, IOException, InterruptedException {
    operation.step("computing checksums", files.sizeBytes());
    operation.beginAt(0);
    long storedBytes = 0;
    try (Prefetch ranges =
            new Prefetch(at.parts().time(), at.parts().pool(), new DeviceRanges(files.image()), 0);
        SidecarWriting entries = new SidecarWriting(files.sidecar())) {
      for (Optional<Range> next; (next = ranges.next()).isPresent(); checkpoint()) {
        long first = next.get().offset() / Message.ImageChunk.RANGE_BYTES;
        if (next.get() instanceof Range.Chunk data) {
          try (Payload payload = data.payload()) {
            entries.put(first, data.chunk(), payload.checksums());
            storedBytes += payload.sizeBytes();
          }
        } else {
          entries.putHoles(first, Math.ceilDiv(next.get().end(), Message.ImageChunk.RANGE_BYTES));
        }
        operation.durable(next.get().end());
      }
    }
    files.sidecar().flush();
    return storedBytes;
  }

  @Override
  public void moved(long upTo, long bytes) {
    operation.moved(upTo, bytes);
  }

  /** The data must be durable before the metadata says so. */
  @Override
  public void durable(long upTo) {
    operation.durable(upTo);
    if (upTo - flushedAt < FLUSH_EVERY_BYTES || failure.isPresent()) return;
    try {
      image.orElseThrow().flush();
      at.store().update(volume, before -> before.progress(operation.operation(), 0, upTo));
      flushedAt = upTo;
    } catch (IOException e) {
      failure = Optional.of(e);
    }
  }

  @Override
  public void checkpoint() throws RefusedException {
    operation.checkpoint();
    if (isDisplaced)
      throw new RefusedException(RefusalCode.BUSY, "a backup of the volume goes first");
    if (failure.isPresent())
      throw new RefusedException(
          Refusal.of(RefusalCode.SERVER_FAILED, "cannot store the image")
              .found(failure.get().toString()));
  }

  /** Makes the fetch give way to a backup. It resumes afterwards. */
  void displace() {
    isDisplaced = true;
  }
}
