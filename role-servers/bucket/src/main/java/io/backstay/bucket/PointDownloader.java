package io.backstay.bucket;

import io.backstay.model.BackstayException;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.transfer.LocalImageCopier;
import io.backstay.transfer.RateLimiter;
import io.backstay.transfer.TransferListener;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * Downloads a point: first its full image, then each diff in order. The pieces of one upload do not
 * conflict, so four of them are handled at once. Progress is counted in downloaded bytes.
 */
public final class PointDownloader {
  /** A download of many hours should survive a short outage of the network. */
  private static final Duration RETRY_MIN = Duration.ofSeconds(1);

  private static final Duration RETRY_MAX = Duration.ofSeconds(8);

  private static final int TRIES_MAX = 5;

  private final EncryptedBucket bucket;
  private final PieceBufferPool memory;
  private final TransferListener transfer;
  private final RateLimiter rateLimiter;

  /**
   * @param transfer is told of the progress by one thread at a time. Nothing has been flushed at
   *     that moment
   * @param bytesPerSecondMax 0 for no limit
   */
  public PointDownloader(
      EncryptedBucket bucket,
      PieceBufferPool memory,
      TransferListener transfer,
      long bytesPerSecondMax) {
    this.bucket = bucket;
    this.memory = memory;
    this.transfer = transfer;
    this.rateLimiter = new RateLimiter(bucket.env(), bytesPerSecondMax);
  }

  /**
   * Writes the point to a device of the point's size, and flushes the device.
   *
   * @param device all zeroes, or as an earlier attempt left it
   * @param from the progress that the earlier attempt reported before its last flush; otherwise 0
   */
  public void restore(StoredPoint point, BlockDevice device, long from)
      throws BackstayException, IOException, InterruptedException {
    CloseableLock partialBlocks = new CloseableLock();
    download(point, from, slot -> new DeviceExtentSink(device, slot.range, partialBlocks));
    device.flush();
  }

  /** Downloads, authenticates and decompresses everything that a restore would. */
  public void verify(StoredPoint point, long from)
      throws BackstayException, IOException, InterruptedException {
    download(point, from, _ -> ExtentSink.IGNORED);
  }

  /** Like {@link #verify(StoredPoint, long)}, for one piece. */
  public void verify(ObjectRef piece) throws BackstayException, IOException, InterruptedException {
    apply(piece, Long.MAX_VALUE, _ -> ExtentSink.IGNORED);
  }

  private void download(
      StoredPoint point, long from, Function<PieceBufferPool.Slot, ExtentSink> receiver)
      throws BackstayException, IOException, InterruptedException {
    long sizeBytes = point.record().point().sizeBytes();
    AtomicLong done = new AtomicLong();
    for (ObjectRef record : point.recordChain()) {
      transfer.throwIfStopped();
      bucket.<BackstayException>forEachPieceBatch(
          bucket.read(record, PointRecord.class).pieces(),
          batch -> {
            long end = done.get() + batch.stream().mapToLong(ObjectRef::bytes).sum();
            if (end <= from) done.set(end);
            else
              ParallelRunner.forEach(
                  bucket.env(),
                  batch,
                  piece -> {
                    apply(piece, sizeBytes, receiver);
                    synchronized (done) {
                      transfer.onTransferred(done.addAndGet(piece.bytes()), piece.bytes());
                      transfer.onDurable(done.get());
                    }
                    LocalImageCopier.throttle(rateLimiter, piece.bytes(), transfer);
                  });
          });
    }
  }

  private void apply(
      ObjectRef piece, long sizeBytes, Function<PieceBufferPool.Slot, ExtentSink> receiver)
      throws BackstayException, IOException, InterruptedException {
    for (int tries = 1; ; tries++) {
      transfer.throwIfStopped();
      try (PieceBufferPool.Slot slot = memory.acquire()) {
        if (piece.bytes() < 0 || piece.bytes() > slot.piece.capacity())
          throw BucketException.damaged(piece, "is larger than any piece");
        bucket.objectStore().get(piece, slot.piece);
        PieceFormat.read(
            bucket.key().decryptingReader(piece, slot.piece.flip()),
            slot,
            sizeBytes,
            receiver.apply(slot));
        return;
      } catch (BucketException e) {
        if (!e.isTemporary() || tries == TRIES_MAX) throw e;
      }
      bucket.env().sleep(ExponentialBackoff.delayAfterDoublings(RETRY_MIN, tries - 1, RETRY_MAX));
    }
  }
}
