package io.backstay.archive.points;

import io.backstay.archive.diffs.StoredDiff;
import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.wlog.SessionUuid;
import java.time.Instant;
import java.util.Optional;

/** Diffs of one session, without files. Each gid is one second later than the previous one. */
public final class TestDiffs {
  public static final LogSession SESSION =
      new LogSession(1, new SessionUuid(1, 2), Optional.of(0L), 0);

  private TestDiffs() {}

  static Cut cut(long gid) {
    Instant time = Instant.EPOCH.plusSeconds(gid);
    return RecordFixtures.cut(1, 10 * gid, gid, time, Optional.empty(), false, Optional.empty());
  }

  /** Has one byte for each gid. */
  public static StoredDiff diff(long from, long to, boolean compared) {
    return diff(from, Snap.clean(to), compared);
  }

  /** A hash backup during which the volume was written, spanning some cuts. */
  public static StoredDiff dirtyHashBackup(long from, long to, int cuts) {
    return diff(from, new Snap(to, to + cuts), true);
  }

  private static StoredDiff diff(long from, Snap to, boolean compared) {
    return new StoredDiff(
        new Diff(Snap.clean(from), to, true, compared, cut(to.end()).time()),
        SESSION,
        cut(from),
        cut(to.end()),
        1,
        1,
        Optional.empty(),
        false,
        1 << 20,
        to.end() - from,
        0,
        Point.ConsistencyProof.FROZEN);
  }
}
