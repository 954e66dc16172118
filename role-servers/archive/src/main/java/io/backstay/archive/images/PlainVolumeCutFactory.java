package io.backstay.archive.images;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.wire.Message.ImageLogStart;
import io.backstay.wlog.SessionUuid;
import java.time.Instant;
import java.util.Optional;

/**
 * Creates the cut for a plain volume's point. A plain volume has no log, so the cut is computed
 * from gid and time. Every archive computes the same cut.
 */
public final class PlainVolumeCutFactory {
  /** Always the same, because a plain volume has no sessions. */
  private static final int SESSION = 1;

  private PlainVolumeCutFactory() {}

  public static ImageLogStart forPlainVolumePoint(Point point) {
    return forPlainVolumePoint(point.gid(), point.time(), point.sizeBytes());
  }

  public static ImageLogStart forPlainVolumePoint(long gid, Instant time, long sizeBytes) {
    Cut cut =
        new Cut(
            SESSION,
            gid,
            gid,
            time,
            Optional.empty(),
            true,
            Optional.empty(),
            Optional.empty(),
            Optional.of(sizeBytes),
            Optional.empty(),
            Optional.empty());
    return new ImageLogStart(
        new LogSession(SESSION, new SessionUuid(gid, cut.fingerprint()), Optional.of(gid), 0), cut);
  }
}
