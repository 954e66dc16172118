package io.backstay.wire;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.wire.Message.ImageLogStart;
import io.backstay.wlog.SessionUuid;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;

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
  public static final long GIDS_PER_BACKUP = 10_000;

  /**
   * A backup uses its gid as its lsid. Continuous points count from here, so that the two are never
   * equal, which would mean that nothing was written in between.
   */
  private static final long CAPTURED_LSID_MIN = 1L << 61;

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
        blockCounter(previous) + blocks,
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

  /**
   * The 4 KiB blocks that were captured between two points; empty if there is a backup between
   * them.
   */
  public static OptionalLong blocksBetween(Cut begin, Cut end) {
    return begin.gid() / GIDS_PER_BACKUP == end.gid() / GIDS_PER_BACKUP
        ? OptionalLong.of(end.lsid() - blockCounter(begin))
        : OptionalLong.empty();
  }

  /**
   * The lsid of a continuous point counts blocks. Equal lsids mean that nothing was written, so the
   * count starts at an unrelated number after each backup.
   */
  private static long blockCounter(Cut cut) {
    return cut.explicit() ? CAPTURED_LSID_MIN + (cut.fingerprint() >>> 4) : cut.lsid();
  }
}
