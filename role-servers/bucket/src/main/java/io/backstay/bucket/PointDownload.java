package io.backstay.bucket;

import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Delays;
import io.backstay.seam.Guard;
import io.backstay.transfer.ImageCopy;
import io.backstay.transfer.Pace;
import io.backstay.transfer.Transfer;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * Downloads a point: first its full image, then each diff in order. The pieces of one upload do not
 * conflict, so four of them are handled at once. Progress is counted in downloaded bytes.
 */
public final class PointDownload {
  /** A download of many hours should survive a short outage of the network. */
  private static final Duration RETRY_MIN = Duration.ofSeconds(1);

  private static final Duration RETRY_MAX = Duration.ofSeconds(8);

  private static final int TRIES_MAX = 5;

  private final Bucket bucket;
  private final PieceMemory memory;
  private final Transfer transfer;
  private final Pace pace;

  /**
   * @param transfer is told of the progress by one thread at a time. Nothing has been flushed at
   *     that moment
   * @param bytesPerSecondMax 0 for no limit
   */
  public PointDownload(
      Bucket bucket, PieceMemory memory, Transfer transfer, long bytesPerSecondMax) {
    this.bucket = bucket;
    this.memory = memory;
    this.transfer = transfer;
    this.pace = new Pace(bucket.time(), bytesPerSecondMax);
  }

  /**
   * Writes the point to a device of the point's size, and flushes the device.
   *
   * @param device all zeroes, or as an earlier attempt left it
   * @param from the progress that the earlier attempt reported before its last flush; otherwise 0
   */
  public void restore(StoredPoint point, BlockDevice device, long from)
      throws RefusedException, IOException, InterruptedException {
    Guard partialBlocks = new Guard();
    download(point, from, slot -> new DeviceExtents(device, slot.range, partialBlocks));
    device.flush();
  }

  /** Downloads, authenticates and decompresses everything that a restore would. */
  public void verify(StoredPoint point, long from)
      throws RefusedException, IOException, InterruptedException {
    download(point, from, _ -> Extents.IGNORED);
  }

  /** Like {@link #verify(StoredPoint, long)}, for one piece. */
  public void verify(ObjectRef piece) throws RefusedException, IOException, InterruptedException {
    apply(piece, Long.MAX_VALUE, _ -> Extents.IGNORED);
  }

  private void download(StoredPoint point, long from, Function<PieceMemory.Slot, Extents> receiver)
      throws RefusedException, IOException, InterruptedException {
    long sizeBytes = point.record().point().sizeBytes();
    AtomicLong done = new AtomicLong();
    for (ObjectRef record : point.records()) {
      transfer.checkpoint();
      bucket.<RefusedException>forEachBatch(
          bucket.read(record, PointRecord.class).pieces(),
          batch -> {
            long end = done.get() + batch.stream().mapToLong(ObjectRef::bytes).sum();
            if (end <= from) done.set(end);
            else
              Workers.forEach(
                  bucket.time(),
                  batch,
                  piece -> {
                    apply(piece, sizeBytes, receiver);
                    synchronized (done) {
                      transfer.moved(done.addAndGet(piece.bytes()), piece.bytes());
                      transfer.durable(done.get());
                    }
                    ImageCopy.await(pace, piece.bytes(), transfer);
                  });
          });
    }
  }

  private void apply(ObjectRef piece, long sizeBytes, Function<PieceMemory.Slot, Extents> receiver)
      throws RefusedException, IOException, InterruptedException {
    for (int tries = 1; ; tries++) {
      transfer.checkpoint();
      try (PieceMemory.Slot slot = memory.take()) {
        if (piece.bytes() < 0 || piece.bytes() > slot.piece.capacity())
          throw BucketException.damaged(piece, "is larger than any piece");
        bucket.store().get(piece, slot.piece);
        Frames.read(
            bucket.key().decrypting(piece, slot.piece.flip()),
            slot,
            sizeBytes,
            receiver.apply(slot));
        return;
      } catch (BucketException e) {
        if (!e.isTemporary() || tries == TRIES_MAX) throw e;
      }
      bucket.time().sleep(Delays.exponential(RETRY_MIN, tries - 1, RETRY_MAX));
    }
  }
}
