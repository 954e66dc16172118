package io.backstay.archive.ingest;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Function;

/**
 * Receives the image of a logged volume from its storage server while clients write to the volume.
 * Applying the log from the start cut makes the image consistent.
 */
class LoggedImageIngest extends ImageIngest {
  final Message.ImageLogStart origin;

  LoggedImageIngest(ArchiveContext archive, Message.OpenImage open, Message.ImageLogStart origin)
      throws IOException {
    super(archive, open);
    this.origin = origin;
  }

  @Override
  final boolean canResume(PartialImage old) {
    return old.origin().isPresent();
  }

  /**
   * True if the source and the session are unchanged, and the stored diffs have no gaps. The stamp
   * tells a backup from a replication: a backup reads the live volume, so its data must not become
   * part of a replicated point.
   */
  @Override
  boolean isStillValid(PartialImage old) throws IOException {
    Message.ImageLogStart begun = old.origin().orElseThrow();
    return old.stamp().equals(open.stamp())
        && begun.session().uuid().equals(origin.session().uuid())
        && archive
            .diffStores()
            .isContinuousFrom(open.volume(), origin.session(), begun.begin().gid());
  }

  @Override
  final Function<ArchiveVolumeMetadata, ImageRecord> complete(
      PartialImage partial, long storedBytes, Message.ImageEnd end) throws IOException {
    ImageCutInterval base = cutRange(partial.origin().orElseThrow(), end);
    ImageRecord image =
        new ImageRecord(
            partial.ref(),
            open.operation(),
            point(base, partial.sizeBytes(), storedBytes, end.proof()),
            base);
    return _ -> image;
  }

  Point point(
      ImageCutInterval base, long sizeBytes, long storedBytes, Point.ConsistencyProof proof) {
    return new Point(
        base.end().gid(),
        base.end().time(),
        Optional.empty(),
        base.snap().isClean(),
        sizeBytes,
        storedBytes,
        proof);
  }

  private static ImageCutInterval cutRange(Message.ImageLogStart origin, Message.ImageEnd end)
      throws IOException {
    Cut last =
        end.end().orElseThrow(() -> new IOException("the image of a logged volume has no end cut"));
    if (last.session() != origin.session().number() || last.gid() < origin.begin().gid())
      throw new IOException(
          "an image that begins at %s cannot end at %s".formatted(origin.begin(), last));
    return new ImageCutInterval(origin.session(), origin.begin(), last);
  }
}
