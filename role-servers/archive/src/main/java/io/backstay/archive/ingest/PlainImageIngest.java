package io.backstay.archive.ingest;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.RansomwareAlert;
import io.backstay.model.BackstayException;
import io.backstay.model.Point;
import io.backstay.wire.Message;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Receives the image of a plain volume from its storage server. */
final class PlainImageIngest extends ImageIngest {
  private static final Logger LOG = LoggerFactory.getLogger(PlainImageIngest.class);

  PlainImageIngest(ArchiveContext archive, Message.OpenImage open) throws IOException {
    super(archive, open);
  }

  /**
   * Data from two transfers may be combined only if the source and its state are unchanged. Without
   * proof of that, both must belong to the same run.
   */
  @Override
  boolean canResume(PartialImage old) {
    return old.stamp().equals(open.stamp())
        && (open.stamp().isKnown() || old.operation().equals(open.operation()));
  }

  @Override
  boolean isStillValid(PartialImage old) {
    return true;
  }

  @Override
  Function<ArchiveVolumeMetadata, ImageRecord> complete(
      PartialImage partial, long storedBytes, Message.ImageEnd end) throws IOException {
    long behindDiffs = archive.diffStores().nextGid(open.volume());
    Optional<Instant> rewrittenSince = rewrittenSince(partial);
    return before -> {
      Point point =
          new Point(
              before.gidForBackup(open, behindDiffs),
              partial.begun(),
              Optional.empty(),
              true,
              partial.sizeBytes(),
              storedBytes,
              end.proof());
      return new ImageRecord(
          partial.serial(),
          partial.id(),
          open.operation(),
          point,
          ImageCutInterval.of(PlainVolumeCutFactory.forPlainVolumePoint(point)),
          Optional.empty(),
          rewrittenSince,
          Optional.empty());
    };
  }

  /**
   * See {@link ImageRecord#rewrittenSince}. Empty if the old or the new image cannot be read. This
   * is not an error, because the backup may be meant to replace damaged data.
   */
  private Optional<Instant> rewrittenSince(PartialImage partial) {
    try {
      Optional<Point> newest = archive.points().restorablePoints(open.volume()).newest();
      if (newest.isEmpty()) return Optional.empty();

      try (PointImage old = archive.points().open(open.volume(), newest.get().gid());
          PointImage now = archive.images().openReader(files(partial))) {
        boolean isRewritten =
            RansomwareAlert.isIncompressibleRewrite(newest.get(), old, partial.begun(), now);
        return isRewritten ? newest.map(Point::time) : Optional.empty();
      }
    } catch (BackstayException | IOException e) {
      LOG.warn("{} cannot be compared with its new backup: {}", open.volume(), e.toString());
      return Optional.empty();
    }
  }
}
