package io.backstay.archive.export;

import io.backstay.model.BackstayException;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/** Opens the archive's points for exports, and holds them to prevent their deletion. */
public interface PointProvider {
  /**
   * Protects the point from deletion until it is released. The hold is durable when this returns.
   * Does nothing if the point is already held.
   *
   * @throws BackstayException if there is no such point
   */
  void hold(String volume, long gid, String holder) throws BackstayException, IOException;

  /**
   * A held point.
   *
   * @param since the time when the hold began
   */
  record HeldPoint(String volume, long gid, String holder, Instant since) {}

  /** Lists the holds, across all volumes, whose holder name starts with this prefix. */
  List<HeldPoint> listHolds(String holderPrefix);

  /** Releases the hold, if there is one. */
  void releaseHold(String volume, String holder) throws IOException;

  /** Opens a held point. It stays readable until the reader is closed. */
  PointReader openHeldPoint(String volume, long gid) throws BackstayException, IOException;
}
