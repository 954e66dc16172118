package io.backstay.archive.points;

import static io.backstay.wire.Message.ImageChunk.RANGE_BYTES;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.Span;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.PointImage;
import io.backstay.model.Point;
import io.backstay.model.RemovalDecision;
import io.backstay.seam.BufferPool;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.zip.Deflater;

/**
 * Records that most of a volume was rewritten with incompressible data in a short time, as happens
 * when ransomware encrypts a disk (rule U14). The earlier points are the good ones, so no point is
 * removed until an operator has inspected the volume and set its retention policy again.
 *
 * @param since start of the rewrite
 * @param bytes stored size of the new data
 */
public record Rewrite(Instant since, Instant until, long bytes) {
  /** The detection window for a logged volume. */
  private static final Duration WITHIN = Duration.ofDays(1);

  /** The detection window between consecutive backups of a plain volume. */
  private static final Duration BETWEEN_BACKUPS = Duration.ofDays(8);

  /** Smaller volumes are ignored, because they are routinely rewritten in full. */
  static final long USED_BYTES_MIN = 1L << 30;

  /** Number of blocks sampled to estimate how much of an image is new. */
  private static final int SAMPLES = 256;

  /**
   * The first rewrite that no operator has acknowledged yet.
   *
   * @param seen see {@link #seen}
   */
  static Optional<Rewrite> in(List<Image> images, Diffs diffs, Instant seen) {
    long usedBytes = images.isEmpty() ? 0 : images.getLast().point().storedBytes();
    if (usedBytes < USED_BYTES_MIN) return Optional.empty();
    return images.stream()
        .filter(image -> image.rewrittenSince().isPresent())
        .filter(image -> image.point().time().isAfter(seen))
        .findFirst()
        .map(image ->
            new Rewrite(
                image.rewrittenSince().get(), image.point().time(), image.point().storedBytes()))
        .or(() -> in(usedBytes, after(seen, diffs)));
  }

  private static Diffs after(Instant seen, Diffs diffs) {
    List<Span> later = new ArrayList<>();
    for (Span span : diffs.spans()) {
      if (!span.getLast().end().time().isAfter(seen)) continue;
      int first =
          span.getFirst().end().time().isAfter(seen)
              ? 0
              : BinarySearch.first(span.size(), i -> span.get(i).end().time().isAfter(seen));
      later.add(span.subList(first, span.size()));
    }
    return Diffs.ofSpans(later);
  }

  /** When an operator last acknowledged rewrites by setting the volume's policy. */
  static Instant seen(ArchiveVolume volume) {
    return volume.policies().lastSet().orElse(Instant.EPOCH);
  }

  /**
   * @param usedBytes the amount of data in the volume
   */
  static Optional<Rewrite> in(long usedBytes, Diffs diffs) {
    if (usedBytes < USED_BYTES_MIN) return Optional.empty();
    Optional<Rewrite> compared =
        diffs.compared().spans().stream()
            .filter(span -> span.incompressibleBytes() > usedBytes / 2)
            .flatMap(Span::stream)
            .filter(diff -> diff.cuts() == 1)
            .filter(diff -> isWithin(BETWEEN_BACKUPS, diff) && diff.isIncompressible())
            .filter(diff -> diff.fileBytes() > usedBytes / 2)
            .findFirst()
            .map(diff -> new Rewrite(diff.begin().time(), diff.end().time(), diff.fileBytes()));
    return compared.or(() -> inLog(usedBytes, suspicious(usedBytes, diffs)));
  }

  /** The log spans that contain a suspicious amount of incompressible data within one day. */
  private static Diffs suspicious(long usedBytes, Diffs diffs) {
    List<Span> spans =
        diffs.where(diff -> !diff.diff().compared()).spans().stream()
            .sorted(Comparator.comparing(span -> span.getFirst().end().steady()))
            .toList();
    List<Span> found = new ArrayList<>();
    int first = 0;
    int taken = 0;
    long bytes = 0;
    for (int last = 0; last < spans.size(); last++) {
      bytes += spans.get(last).incompressibleBytes();
      Instant since = spans.get(last).getFirst().end().steady().minus(WITHIN);
      while (spans.get(first).getLast().end().steady().isBefore(since))
        bytes -= spans.get(first++).incompressibleBytes();
      if (bytes <= usedBytes / 2) continue;
      found.addAll(spans.subList(Math.max(first, taken), last + 1));
      taken = last + 1;
    }
    return Diffs.ofSpans(found);
  }

  private static Optional<Rewrite> inLog(long usedBytes, Diffs diffs) {
    int first = 0;
    long bytes = 0;
    for (int index = 0; index < diffs.size(); index++) {
      KeptDiff last = diffs.get(index);
      if (suddenBytes(last) == 0) continue;
      bytes += last.fileBytes();
      KeptDiff oldest = diffs.get(first);
      while (suddenBytes(oldest) == 0
          || oldest.begin().steady().plus(WITHIN).isBefore(last.end().steady())) {
        bytes -= suddenBytes(oldest);
        oldest = diffs.get(++first);
      }
      if (bytes > usedBytes / 2)
        return Optional.of(new Rewrite(oldest.begin().time(), last.end().time(), bytes));
    }
    return Optional.empty();
  }

  private static long suddenBytes(KeptDiff diff) {
    return isWithin(WITHIN, diff) && diff.isIncompressible() ? diff.fileBytes() : 0;
  }

  private static boolean isWithin(Duration time, KeptDiff diff) {
    return !diff.begin().steady().plus(time).isBefore(diff.end().steady());
  }

  // ---- full backups of plain volumes

  /**
   * Whether a full backup replaces most of the newest point's data with incompressible data.
   * Compares a sample of blocks from both images.
   */
  public static boolean isBetween(Point before, PointImage old, Instant time, PointImage now)
      throws IOException {
    if (before.time().plus(BETWEEN_BACKUPS).isBefore(time)) return false;
    ByteBuffer was = BufferPool.aligned(Payload.CHECKSUM_BLOCK);
    ByteBuffer is = BufferPool.aligned(Payload.CHECKSUM_BLOCK);
    ByteBuffer nothing = ByteBuffer.allocate(Payload.CHECKSUM_BLOCK);
    long end = Math.min(old.sizeBytes(), now.sizeBytes()) / RANGE_BYTES * RANGE_BYTES;
    long step = Math.max(1, end / RANGE_BYTES / SAMPLES) * RANGE_BYTES;
    int used = 0;
    int replaced = 0;
    for (long at = 0; at < end; at += step) {
      long offset = old.nextData(at, Math.min(end, at + step));
      if (offset >= Math.min(end, at + step)) continue;
      old.readBlock(offset, was.clear());
      if (was.clear().equals(nothing)) continue;
      now.readBlock(offset, is.clear());
      used++;
      if (!was.clear().equals(is.clear()) && !compresses(is)) replaced++;
    }
    return replaced > used / 2;
  }

  private static boolean compresses(ByteBuffer block) {
    try (Deflater deflater = new Deflater(Deflater.BEST_SPEED)) {
      deflater.setInput(block.duplicate());
      deflater.finish();
      byte[] room = new byte[block.remaining() * KeptDiff.INCOMPRESSIBLE_PERCENT / 100];
      deflater.deflate(room);
      return deflater.finished();
    }
  }

  /** A human-readable description of the rewrite, with its time range. */
  public String words() {
    return "most of the volume was overwritten with incompressible data between %s and %s"
        .formatted(since, until);
  }

  public RemovalDecision keeping(RemovalDecision fate) {
    return fate.stays()
        ? fate
        : new RemovalDecision(fate.gid(), fate.time(), fate.label(), List.of(words()));
  }
}
