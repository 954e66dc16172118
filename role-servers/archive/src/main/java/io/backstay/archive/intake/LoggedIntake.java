package io.backstay.archive.intake;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Generations;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Function;

/**
 * Receives the image of a logged volume from its storage server while clients write to the volume.
 * Applying the log from the start cut makes the image consistent (rule X4).
 */
class LoggedIntake extends ImageIntake {
  final Message.LogOrigin origin;

  LoggedIntake(ArchiveParts at, Message.OpenImage open, Message.LogOrigin origin)
      throws IOException {
    super(at, open);
    this.origin = origin;
  }

  @Override
  final boolean mayContinue(PartialImage old) {
    return old.origin().isPresent();
  }

  /** True if the session is unchanged and its stored diffs have no gaps. */
  @Override
  boolean isExact(PartialImage old) throws IOException {
    Message.LogOrigin begun = old.origin().orElseThrow();
    return begun.session().uuid().equals(origin.session().uuid())
        && at.histories().leadOn(open.volume(), origin.session(), begun.begin().gid());
  }

  @Override
  final Function<ArchiveVolume, Image> complete(
      PartialImage partial, long storedBytes, Message.ImageEnd end) throws IOException {
    Generations base = generations(partial.origin().orElseThrow(), end);
    Image image =
        new Image(
            partial.serial(),
            open.operation(),
            point(base, partial.sizeBytes(), storedBytes, end.proof()),
            base);
    return _ -> image;
  }

  Point point(Generations base, long sizeBytes, long storedBytes, Point.Proof proof) {
    return new Point(
        base.end().gid(),
        base.end().time(),
        Optional.empty(),
        base.snap().isClean(),
        sizeBytes,
        storedBytes,
        proof);
  }

  private static Generations generations(Message.LogOrigin origin, Message.ImageEnd end)
      throws IOException {
    Cut last =
        end.end().orElseThrow(() -> new IOException("the image of a logged volume has no end cut"));
    if (last.session() != origin.session().number() || last.gid() < origin.begin().gid())
      throw new IOException(
          "an image that begins at %s cannot end at %s".formatted(origin.begin(), last));
    return new Generations(origin.session(), origin.begin(), last);
  }
}
