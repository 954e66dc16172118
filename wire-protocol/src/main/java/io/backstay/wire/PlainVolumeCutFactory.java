package io.backstay.wire;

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

  /**
   * Each backup of a continuous VM gets a multiple of this as its gid. The gids up to the next
   * multiple are reserved for the continuous points that follow it.
   */
  public static final long GIDS_PER_BACKUP = 100_000;

  /** An lsid counts the captured blocks. With this room for each gid, it never decreases. */
  private static final long BLOCKS_PER_GID = 1 << 20;

  /** Keeps the lsid of an implausibly high gid from overflowing. */
  private static final long SCALED_GID_MAX = 1L << 42;

  private PlainVolumeCutFactory() {}

  public static ImageLogStart forPlainVolumePoint(Point point) {
    return forPlainVolumePoint(point.gid(), point.time(), point.sizeBytes());
  }

  public static ImageLogStart forPlainVolumePoint(long gid, Instant time, long sizeBytes) {
    Cut cut =
        new Cut(
            SESSION,
            gid + Math.min(gid, SCALED_GID_MAX) * BLOCKS_PER_GID,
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

  /** Whether a backup with this gid has reserved the following gids. */
  public static boolean startsReservedRange(long gid) {
    return gid > 0 && gid % GIDS_PER_BACKUP == 0;
  }

  /**
   * The cut of the continuous point that follows {@code previous}.
   *
   * @param blocks the number of 4 KiB blocks that changed; ransomware detection relies on it
   * @param unchangedUntil the last time at which the volume was known to match {@code previous}
   */
  public static Cut next(
      Cut previous, Instant time, long blocks, Optional<Instant> unchangedUntil) {
    return new Cut(
        SESSION,
        previous.lsid() + Math.min(blocks, BLOCKS_PER_GID),
        previous.gid() + 1,
        time,
        unchangedUntil.filter(_ -> blocks > 0),
        false,
        Optional.empty(),
        Optional.empty(),
        previous.volumeBytes(),
        Optional.empty(),
        Optional.empty());
  }
}
