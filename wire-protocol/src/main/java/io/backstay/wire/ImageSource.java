package io.backstay.wire;

import io.backstay.model.Point;
import java.time.Instant;
import java.util.Optional;

/** Where the image of a {@link Message.OpenImage} comes from. */
public sealed interface ImageSource {
  /**
   * A plain volume, read by its storage server.
   *
   * @param moment when the source was frozen; used as the point's time. If absent, the time of the
   *     first read is used
   * @param reservesGids whether continuous points may follow; see {@link
   *     PlainVolumeCutFactory#GIDS_PER_BACKUP}
   */
  record Plain(Optional<Instant> moment, boolean reservesGids) implements ImageSource {}

  /** A logged volume, read by its storage server while clients are writing. */
  record Logged(Message.ImageLogStart origin) implements ImageSource {}

  /**
   * A point from another archive.
   *
   * @param seed path of a file on the receiver's host that contains most of the image
   */
  record Replica(Message.ImageLogStart origin, Point point, Optional<String> seed)
      implements ImageSource {}
}
