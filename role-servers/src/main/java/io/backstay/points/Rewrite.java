package io.backstay.points;

import static io.backstay.wire.Message.ImageChunk.RANGE_BYTES;

import io.backstay.history.BinarySearch;
import io.backstay.history.Diffs;
import io.backstay.history.KeptDiff;
import io.backstay.history.Span;
import io.backstay.images.ArchiveVolume;
import io.backstay.images.Image;
import io.backstay.images.PointImage;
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
 * Most of a volume was rewritten within a short time with data that do not compress, as a program
 * does that encrypts a disk for a ransom (rule U14). The points before that are the good ones, so
 * none is removed until an operator has looked at the volume and sets its retention policy again.
 *
 * @param since begin of that time
 * @param bytes stored for the new data
 */
public record Rewrite(Instant since, Instant until, long bytes) {
  /** For the log of a volume. */
  private static final Duration WITHIN = Duration.ofDays(1);

  /** From one backup of a plain volume to the next one. */
  private static final Duration BETWEEN_BACKUPS = Duration.ofDays(8);

  /** Small volumes are rewritten as a whole in everyday use. */
  static final long USED_BYTES_MIN = 1L << 30;

  /** Number of blocks that are compared to find out how much of an image is new. */
  private static final int SAMPLES = 256;

  /**
   * The first one that nobody has looked at yet.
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

  /** When an operator has looked at the volume and set its policy again. */
  static Instant seen(ArchiveVolume volume) {
    return volume.policies().lastSet().orElse(Instant.EPOCH);
  }

  /**
   * @param usedBytes of the volume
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

  /** The spans of a log that have enough incompressible data within a day, judged by their sums. */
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
   * Whether a full backup replaces most data of the newest point by data that do not compress.
   * Reads some blocks of both.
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

  /** "most of it was rewritten with data that do not compress, from 08:00 to 09:00". */
  public String words() {
    return "most of it was rewritten with data that do not compress, between %s and %s"
        .formatted(since, until);
  }

  public RemovalDecision keeping(RemovalDecision fate) {
    return fate.stays()
        ? fate
        : new RemovalDecision(fate.gid(), fate.time(), fate.label(), List.of(words()));
  }
}
