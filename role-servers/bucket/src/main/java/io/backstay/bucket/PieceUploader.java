package io.backstay.bucket;

import io.backstay.model.BackstayException;
import io.backstay.platform.CloseableLock;
import io.backstay.transfer.LocalImageCopier;
import io.backstay.transfer.RateLimiter;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Uploads the data of one point as pieces. Each worker fills a piece with the next spans that
 * nobody has claimed, and then uploads it. A second worker starts only when the first piece is
 * full, so a small diff takes a single request.
 *
 * <p>Pieces end out of order. An interrupted upload resumes at the first span that is not in a
 * stored piece, so a few later spans may be stored twice. That is harmless: both copies are equal.
 */
public final class PieceUploader {
  /**
   * When pieces and manifests are closed. Tests use small limits, to get many objects from little
   * data.
   *
   * @param pieceBytes a piece ends with the first span that makes it at least this large
   * @param manifestPieces the number of pieces in a manifest. A download resumes at a manifest's
   *     start
   */
  public record Limits(int pieceBytes, int manifestPieces) {
    /** Pieces of 14 to 16 MiB, and a manifest for about 2 GiB. */
    public static final Limits DEFAULT = new Limits(PieceFormat.FULL_PIECE_BYTES, 128);
  }

  /**
   * How far an upload has come.
   *
   * @param record lists the pieces that are stored
   * @param offset all data before this position of the volume is in those pieces
   */
  public record Progress(PointRecord record, long offset) {
    public boolean isComplete() {
      return offset >= record.point().sizeBytes();
    }
  }

  /** Makes the progress durable. Never called by two threads at once. */
  public interface ProgressRecorder {
    void store(Progress progress) throws IOException;
  }

  private final EncryptedBucket bucket;
  private final PieceBufferPool memory;
  private final ObjectLockPolicy locks;
  private final TransferListener transfer;
  private final RateLimiter rateLimiter;
  private final Limits limits;

  public PieceUploader(
      EncryptedBucket bucket,
      PieceBufferPool memory,
      Limits limits,
      ObjectLockPolicy locks,
      TransferListener transfer,
      long bytesPerSecondMax) {
    this.bucket = bucket;
    this.memory = memory;
    this.locks = locks;
    this.transfer = transfer;
    this.rateLimiter = new RateLimiter(bucket.env(), bytesPerSecondMax);
    this.limits = limits;
  }

  /** Uploads everything after the given progress. Returns the record, which is not stored yet. */
  public PointRecord upload(Progress from, ChangeSource changes, ProgressRecorder progressRecorder)
      throws BackstayException, IOException, InterruptedException {
    Attempt attempt = new Attempt(from, changes, progressRecorder);
    ParallelRunner.run(bucket.env(), attempt::uploadPiece);
    return attempt.record;
  }

  private final class Attempt {
    private final ChangeSource changes;
    private final ProgressRecorder progressRecorder;
    private final long sizeBytes;
    private final String prefix;
    private final CloseableLock claimLock = new CloseableLock();
    private final CloseableLock storeLock = new CloseableLock();

    /** For each piece that is not stored yet, the position of its first span or an earlier one. */
    private final Map<String, Long> unfinished = new HashMap<>();

    private long unclaimed;
    private PointRecord record;

    Attempt(Progress from, ChangeSource changes, ProgressRecorder progressRecorder) {
      this.changes = changes;
      this.progressRecorder = progressRecorder;
      this.record = from.record();
      this.unclaimed = from.offset();
      this.sizeBytes = record.point().sizeBytes();
      this.prefix = record.series().piecePrefix(record.id());
    }

    boolean uploadPiece(ParallelRunner parallelRunner)
        throws BackstayException, IOException, InterruptedException {
      String name = prefix + bucket.newId();
      Optional<ObjectRef> stored = Optional.empty();
      boolean hasMore;
      try (PieceBufferPool.Slot slot = memory.acquire();
          PieceFormat.Writer frames = new PieceFormat.Writer(bucket.key(), name, slot)) {
        hasMore = fill(name, slot, frames);
        if (hasMore) parallelRunner.addThread();
        Optional<ByteBuffer> piece = frames.finish();
        if (piece.isPresent())
          stored =
              Optional.of(bucket.objectStore().put(name, piece.get(), locks.expiryForNewLock()));
      }
      recordPiece(name, stored);
      // Wait without holding a slot, which other transfers may need.
      if (stored.isPresent())
        LocalImageCopier.throttle(rateLimiter, stored.get().bytes(), transfer);
      return hasMore;
    }

    /** Returns false if the volume has ended. */
    private boolean fill(String name, PieceBufferPool.Slot slot, PieceFormat.Writer frames)
        throws BackstayException, IOException, InterruptedException {
      for (Optional<ChangeSource.Span> span; (span = claim(name)).isPresent(); ) {
        transfer.throwIfStopped();
        if (span.get().isSkipped()) continue;
        changes.read(span.get(), slot.range.clear(), frames);
        if (frames.endSpan() >= limits.pieceBytes) return true;
      }
      return false;
    }

    private Optional<ChangeSource.Span> claim(String piece) throws IOException {
      try (var _ = claimLock.acquire()) {
        if (unclaimed >= sizeBytes) return Optional.empty();
        unfinished.putIfAbsent(piece, unclaimed);
        ChangeSource.Span span = changes.spanAt(unclaimed);
        unclaimed = span.to();
        return Optional.of(span);
      }
    }

    private void recordPiece(String name, Optional<ObjectRef> stored) throws IOException {
      try (var _ = storeLock.acquire()) {
        if (stored.isPresent())
          record = record.withPieces(with(record.pieces().plus(stored.get())));
        long offset;
        try (var _ = claimLock.acquire()) {
          unfinished.remove(name);
          offset = unfinished.values().stream().reduce(unclaimed, Math::min);
        }
        progressRecorder.store(new Progress(record, offset));
        transfer.onTransferred(offset, stored.map(ObjectRef::bytes).orElse(0L));
        transfer.onDurable(offset);
      }
    }

    private PointRecord.Pieces with(PointRecord.Pieces pieces) throws IOException {
      if (pieces.latest().size() < limits.manifestPieces) return pieces;
      byte[] manifest = Cbor.write(new PointRecord.Manifest(pieces.latest()));
      return pieces.withManifest(bucket.write(prefix, manifest, locks.expiryForNewLock()));
    }
  }
}
