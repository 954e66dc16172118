package io.backstay.archive.intake;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Generations;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.PlainPoint;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.StoredImage;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.Rewrite;
import io.backstay.model.Point;
import io.backstay.model.RefusedException;
import io.backstay.seam.Directory;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Receives the image of a plain volume from its storage server. */
final class PlainIntake extends ImageIntake {
  private static final Logger LOG = LoggerFactory.getLogger(PlainIntake.class);

  PlainIntake(ArchiveParts at, Message.OpenImage open) throws IOException {
    super(at, open);
  }

  /**
   * Data from two transfers may be combined only if the source and its state are unchanged. Without
   * proof of that, both must belong to the same run (rule L10).
   */
  @Override
  boolean mayContinue(PartialImage old) {
    return old.stamp().equals(open.stamp())
        && (open.stamp().known() || old.operation().equals(open.operation()));
  }

  @Override
  boolean isExact(PartialImage old) {
    return true;
  }

  @Override
  Function<ArchiveVolume, Image> complete(
      PartialImage partial, long storedBytes, Message.ImageEnd end) throws IOException {
    long behindDiffs = at.histories().nextGid(open.volume());
    Optional<Instant> rewrittenSince = rewrittenSince(partial);
    return before -> {
      Point point =
          new Point(
              before.plainGid(open.epoch(), behindDiffs),
              partial.begun(),
              Optional.empty(),
              true,
              partial.sizeBytes(),
              storedBytes,
              end.proof());
      return new Image(
          partial.serial(),
          open.operation(),
          point,
          Generations.of(PlainPoint.of(point)),
          Optional.empty(),
          rewrittenSince,
          Optional.empty());
    };
  }

  /**
   * See {@link Image#rewrittenSince}. Empty if the old or the new image cannot be read. This is not
   * an error, because the backup may be meant to replace damaged data.
   */
  private Optional<Instant> rewrittenSince(PartialImage partial) {
    try {
      Optional<Point> newest = at.points().of(open.volume()).newest();
      if (newest.isEmpty()) return Optional.empty();
      Directory directory = at.store().directory(open.volume());
      try (PointImage old = at.points().open(open.volume(), newest.get().gid());
          PointImage now =
              new StoredImage(ImageFiles.open(directory, partial.serial(), partial.sizeBytes()))) {
        boolean isRewritten = Rewrite.isBetween(newest.get(), old, partial.begun(), now);
        return isRewritten ? newest.map(Point::time) : Optional.empty();
      }
    } catch (RefusedException | IOException e) {
      LOG.warn("{} cannot be compared with its new backup: {}", open.volume(), e.toString());
      return Optional.empty();
    }
  }
}
