package io.backstay.intake;

import io.backstay.images.ArchiveVolume;
import io.backstay.images.Generations;
import io.backstay.images.Image;
import io.backstay.images.ImageFiles;
import io.backstay.images.PartialImage;
import io.backstay.images.PlainPoint;
import io.backstay.images.PointImage;
import io.backstay.images.StoredImage;
import io.backstay.model.Point;
import io.backstay.model.RefusedException;
import io.backstay.points.ArchiveParts;
import io.backstay.points.Rewrite;
import io.backstay.seam.Directory;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Receives the image of a plain volume from its storage. */
final class PlainIntake extends ImageIntake {
  private static final Logger LOG = LoggerFactory.getLogger(PlainIntake.class);

  PlainIntake(ArchiveParts at, Message.OpenImage open) throws IOException {
    super(at, open);
  }

  /**
   * Only data of the same source in the same state belong together. If the source gives no evidence
   * of that, only data of the same run do (rule L10).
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
   * See {@link Image#rewrittenSince}. Empty if one of both cannot be read: the backup may be there
   * to replace damaged data.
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
