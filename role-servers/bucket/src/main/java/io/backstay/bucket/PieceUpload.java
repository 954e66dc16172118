package io.backstay.bucket;

import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import io.backstay.transfer.ImageCopy;
import io.backstay.transfer.Pace;
import io.backstay.transfer.Transfer;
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
public final class PieceUpload {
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
    public static final Limits DEFAULT = new Limits(Frames.FULL_PIECE_BYTES, 128);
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
  public interface Journal {
    void store(Progress progress) throws IOException;
  }

  private final Bucket bucket;
  private final PieceMemory memory;
  private final ObjectLocks locks;
  private final Transfer transfer;
  private final Pace pace;
  private final Limits limits;

  public PieceUpload(
      Bucket bucket,
      PieceMemory memory,
      Limits limits,
      ObjectLocks locks,
      Transfer transfer,
      long bytesPerSecondMax) {
    this.bucket = bucket;
    this.memory = memory;
    this.locks = locks;
    this.transfer = transfer;
    this.pace = new Pace(bucket.time(), bytesPerSecondMax);
    this.limits = limits;
  }

  /** Uploads everything after the given progress. Returns the record, which is not stored yet. */
  public PointRecord run(Progress from, Changes changes, Journal journal)
      throws RefusedException, IOException, InterruptedException {
    Attempt attempt = new Attempt(from, changes, journal);
    Workers.run(bucket.time(), attempt::uploadPiece);
    return attempt.record;
  }

  private final class Attempt {
    private final Changes changes;
    private final Journal journal;
    private final long sizeBytes;
    private final String prefix;
    private final Guard claiming = new Guard();
    private final Guard storing = new Guard();

    /** For each piece that is not stored yet, the position of its first span or an earlier one. */
    private final Map<String, Long> unfinished = new HashMap<>();

    private long unclaimed;
    private PointRecord record;

    Attempt(Progress from, Changes changes, Journal journal) {
      this.changes = changes;
      this.journal = journal;
      this.record = from.record();
      this.unclaimed = from.offset();
      this.sizeBytes = record.point().sizeBytes();
      this.prefix = record.series().pieces(record.id());
    }

    boolean uploadPiece(Workers workers)
        throws RefusedException, IOException, InterruptedException {
      String name = prefix + bucket.newId();
      Optional<ObjectRef> stored = Optional.empty();
      boolean hasMore;
      try (PieceMemory.Slot slot = memory.take();
          Frames.Writer frames = new Frames.Writer(bucket.key(), name, slot)) {
        hasMore = fill(name, slot, frames);
        if (hasMore) workers.addThread();
        Optional<ByteBuffer> piece = frames.finish();
        if (piece.isPresent())
          stored = Optional.of(bucket.store().put(name, piece.get(), locks.until()));
      }
      note(name, stored);
      // Wait without holding a slot, which other transfers may need.
      if (stored.isPresent()) ImageCopy.await(pace, stored.get().bytes(), transfer);
      return hasMore;
    }

    /** Returns false if the volume has ended. */
    private boolean fill(String name, PieceMemory.Slot slot, Frames.Writer frames)
        throws RefusedException, IOException, InterruptedException {
      for (Optional<Changes.Span> span; (span = claim(name)).isPresent(); ) {
        transfer.checkpoint();
        if (span.get().isSkipped()) continue;
        changes.read(span.get(), slot.range.clear(), frames);
        if (frames.endSpan() >= limits.pieceBytes) return true;
      }
      return false;
    }

    private Optional<Changes.Span> claim(String piece) throws IOException {
      try (var _ = claiming.hold()) {
        if (unclaimed >= sizeBytes) return Optional.empty();
        unfinished.putIfAbsent(piece, unclaimed);
        Changes.Span span = changes.at(unclaimed);
        unclaimed = span.to();
        return Optional.of(span);
      }
    }

    private void note(String name, Optional<ObjectRef> stored) throws IOException {
      try (var _ = storing.hold()) {
        if (stored.isPresent()) record = record.with(with(record.pieces().plus(stored.get())));
        long offset;
        try (var _ = claiming.hold()) {
          unfinished.remove(name);
          offset = unfinished.values().stream().reduce(unclaimed, Math::min);
        }
        journal.store(new Progress(record, offset));
        transfer.moved(offset, stored.map(ObjectRef::bytes).orElse(0L));
        transfer.durable(offset);
      }
    }

    private PointRecord.Pieces with(PointRecord.Pieces pieces) throws IOException {
      if (pieces.latest().size() < limits.manifestPieces) return pieces;
      byte[] manifest = Cbor.write(new PointRecord.Manifest(pieces.latest()));
      return pieces.listedIn(bucket.write(prefix, manifest, locks.until()));
    }
  }
}
