package io.backstay.archive.points;

import static io.backstay.wire.Message.ImageChunk.RANGE_BYTES;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffListSpan;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.PointImage;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.platform.BufferPool;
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
 * when ransomware encrypts a disk. The earlier points are the good ones, so no point is removed
 * until an operator has inspected the volume and set its retention policy again.
 *
 * @param since start of the rewrite
 * @param bytes stored size of the new data
 */
public record RansomwareAlert(Instant since, Instant until, long bytes) {
  /** The detection window for a logged volume. */
  private static final Duration WINDOW = Duration.ofDays(1);

  /** The detection window between consecutive backups of a plain volume. */
  private static final Duration BETWEEN_BACKUPS = Duration.ofDays(8);

  /** Smaller volumes are ignored, because they are routinely rewritten in full. */
  static final long USED_BYTES_MIN = 1L << 30;

  /** Number of blocks sampled to estimate how much of an image is new. */
  private static final int SAMPLES = 256;

  /**
   * The first rewrite that no operator has acknowledged yet.
   *
   * @param acknowledged see {@link #acknowledgedAt}
   */
  static Optional<RansomwareAlert> detect(
      List<ImageRecord> images, DiffList diffs, Instant acknowledged) {
    long usedBytes = images.isEmpty() ? 0 : images.getLast().point().storedBytes();
    if (usedBytes < USED_BYTES_MIN) return Optional.empty();
    return images.stream()
        .filter(image -> image.rewrittenSince().isPresent())
        .filter(image -> image.point().time().isAfter(acknowledged))
        .findFirst()
        .map(image ->
            new RansomwareAlert(
                image.rewrittenSince().get(), image.point().time(), image.point().storedBytes()))
        .or(() -> detect(usedBytes, diffsAfter(acknowledged, diffs)));
  }

  private static DiffList diffsAfter(Instant acknowledged, DiffList diffs) {
    List<DiffListSpan> later = new ArrayList<>();
    for (DiffListSpan span : diffs.spans()) {
      if (!span.getLast().end().time().isAfter(acknowledged)) continue;
      int first =
          span.getFirst().end().time().isAfter(acknowledged)
              ? 0
              : BinarySearch.firstMatch(
                  span.size(), i -> span.get(i).end().time().isAfter(acknowledged));
      later.add(span.subList(first, span.size()));
    }
    return DiffList.ofSpans(later);
  }

  /** When an operator last acknowledged rewrites by setting the volume's policy. */
  static Instant acknowledgedAt(ArchiveVolumeMetadata volume) {
    return volume.policies().lastSet().orElse(Instant.EPOCH);
  }

  /**
   * @param usedBytes the amount of data in the volume
   */
  static Optional<RansomwareAlert> detect(long usedBytes, DiffList diffs) {
    if (usedBytes < USED_BYTES_MIN) return Optional.empty();
    Optional<RansomwareAlert> compared =
        diffs.hashBackupDiffs().spans().stream()
            .filter(span -> span.incompressibleBytes() > usedBytes / 2)
            .flatMap(DiffListSpan::stream)
            .filter(diff -> diff.cuts() == 1)
            .filter(diff -> isWithin(BETWEEN_BACKUPS, diff) && diff.isIncompressible())
            .filter(diff -> diff.fileBytes() > usedBytes / 2)
            .findFirst()
            .map(diff ->
                new RansomwareAlert(diff.begin().time(), diff.end().time(), diff.fileBytes()));
    return compared.or(() -> detectInLog(usedBytes, suspicious(usedBytes, diffs)));
  }

  /** The log spans that contain a suspicious amount of incompressible data within one day. */
  private static DiffList suspicious(long usedBytes, DiffList diffs) {
    // If a continuous VM is rewritten quickly, hash backups transfer part of the changes.
    boolean isContinuousVm = diffs.lastOfEachSpan().anyMatch(StoredDiff::isCaptured);
    List<DiffListSpan> spans =
        diffs
            .filterSpansByFirstDiff(diff -> isContinuousVm || !diff.diff().compared())
            .spans()
            .stream()
            .sorted(Comparator.comparing(span -> span.getFirst().end().removeClockCorrections()))
            .toList();
    List<DiffListSpan> found = new ArrayList<>();
    int first = 0;
    int taken = 0;
    long bytes = 0;
    for (int last = 0; last < spans.size(); last++) {
      bytes += spans.get(last).incompressibleBytes();
      Instant since = spans.get(last).getFirst().end().removeClockCorrections().minus(WINDOW);
      while (spans.get(first).getLast().end().removeClockCorrections().isBefore(since))
        bytes -= spans.get(first++).incompressibleBytes();
      if (bytes <= usedBytes / 2) continue;
      found.addAll(spans.subList(Math.max(first, taken), last + 1));
      taken = last + 1;
    }
    return DiffList.ofSpans(found);
  }

  private static Optional<RansomwareAlert> detectInLog(long usedBytes, DiffList diffs) {
    int first = 0;
    long bytes = 0;
    for (int index = 0; index < diffs.size(); index++) {
      StoredDiff last = diffs.get(index);
      if (suddenBytes(last) == 0) continue;
      bytes += last.fileBytes();
      StoredDiff oldest = diffs.get(first);
      while (suddenBytes(oldest) == 0
          || oldest
              .begin()
              .removeClockCorrections()
              .plus(WINDOW)
              .isBefore(last.end().removeClockCorrections())) {
        bytes -= suddenBytes(oldest);
        oldest = diffs.get(++first);
      }
      if (bytes > usedBytes / 2)
        return Optional.of(new RansomwareAlert(oldest.begin().time(), last.end().time(), bytes));
    }
    return Optional.empty();
  }

  private static long suddenBytes(StoredDiff diff) {
    return isWithin(WINDOW, diff) && diff.isIncompressible() ? diff.fileBytes() : 0;
  }

  private static boolean isWithin(Duration time, StoredDiff diff) {
    return !diff.begin()
        .removeClockCorrections()
        .plus(time)
        .isBefore(diff.end().removeClockCorrections());
  }

  // ---- full backups of plain volumes

  /**
   * Whether a full backup replaces most of the newest point's data with incompressible data.
   * Compares a sample of blocks from both images.
   */
  public static boolean isIncompressibleRewrite(
      Point before, PointImage old, Instant time, PointImage now) throws IOException {
    if (before.time().plus(BETWEEN_BACKUPS).isBefore(time)) return false;
    ByteBuffer was = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK);
    ByteBuffer is = BufferPool.allocateAligned(Payload.CHECKSUM_BLOCK);
    ByteBuffer nothing = ByteBuffer.allocate(Payload.CHECKSUM_BLOCK);
    long end = Math.min(old.sizeBytes(), now.sizeBytes()) / RANGE_BYTES * RANGE_BYTES;
    long step = Math.max(1, end / RANGE_BYTES / SAMPLES) * RANGE_BYTES;
    int used = 0;
    int replaced = 0;
    for (long at = 0; at < end; at += step) {
      long offset = old.nextDataOffset(at, Math.min(end, at + step));
      if (offset >= Math.min(end, at + step)) continue;
      old.readBlocks(offset, was.clear());
      if (was.clear().equals(nothing)) continue;
      now.readBlocks(offset, is.clear());
      used++;
      if (!was.clear().equals(is.clear()) && !isCompressible(is)) replaced++;
    }
    return replaced > used / 2;
  }

  private static boolean isCompressible(ByteBuffer block) {
    try (Deflater deflater = new Deflater(Deflater.BEST_SPEED)) {
      deflater.setInput(block.duplicate());
      deflater.finish();
      byte[] buffer = new byte[block.remaining() * StoredDiff.INCOMPRESSIBLE_PERCENT / 100];
      deflater.deflate(buffer);
      return deflater.finished();
    }
  }

  /** A human-readable description of the rewrite, with its time range. */
  public String description() {
    return "most of the volume was overwritten with incompressible data between %s and %s"
        .formatted(since, until);
  }

  public PointRemovalDecision overrideDecisionToRetain(PointRemovalDecision decision) {
    return decision.orRetain(description());
  }
}
