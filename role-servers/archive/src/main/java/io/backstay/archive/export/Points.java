package io.backstay.archive.export;

import io.backstay.model.RefusedException;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/** Opens the archive's points for exports, and holds them to prevent their deletion (rule X10). */
public interface Points {
  /**
   * Protects the point from deletion until it is released. The hold is durable when this returns.
   * Does nothing if the point is already held.
   *
   * @throws RefusedException if there is no such point
   */
  void hold(String volume, long gid, String holder) throws RefusedException, IOException;

  /**
   * A held point.
   *
   * @param since the time when the hold began
   */
  record Held(String volume, long gid, String holder, Instant since) {}

  /** Lists the holds, across all volumes, whose holder name starts with this prefix. */
  List<Held> held(String holderPrefix);

  /** Releases the hold, if there is one. */
  void release(String volume, String holder) throws IOException;

  /** Opens a held point. It stays readable until the reader is closed. */
  PointReader open(String volume, long gid) throws RefusedException, IOException;
}
