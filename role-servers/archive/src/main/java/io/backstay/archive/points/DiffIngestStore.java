package io.backstay.archive.points;

import io.backstay.archive.diffs.BundlePlan;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Message.WdiffVerdict.Verdict;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Access to a volume's diffs for the transfers that add new diffs. */
public interface DiffIngestStore {
  /**
   * {@code HAVE_IT} if the diff is already stored, on its own or as part of a merged or applied
   * diff. {@code GID_CONFLICT} if its gids belong to another part of the log. Otherwise {@code
   * ACCEPT}.
   */
  Verdict evaluateOffer(String volume, DiffSidecar offered) throws IOException;

  /** A human-readable description of the result of {@link #evaluateOffer}. */
  String describeVerdict(String volume, DiffSidecar offered) throws IOException;

  /** A gid greater than all gids of the stored diffs. */
  long nextGid(String volume) throws IOException;

  /**
   * Whether another session with this session's number has started. A session that was agreed but
   * has no data does not count: the storage server replaced it with the given session while this
   * archive was unreachable.
   */
  boolean isSessionNumberTakenByOther(String volume, LogSession session) throws IOException;

  /**
   * Whether the storage server was rolled back before making this cut. If so, the session's stored
   * data comes from a different log.
   */
  boolean isLogDiverged(String volume, Cut cut) throws IOException;

  /** Whether the session's diffs form a gapless chain from this gid to the newest gid. */
  boolean isContinuousFrom(String volume, LogSession session, long gid) throws IOException;

  /**
   * Prepares to receive a wdiff.
   *
   * @param memory owned by the caller, who must keep it until the result is closed; see {@link
   *     io.backstay.diff.DiffDraft}
   */
  IncomingDiff beginReceive(String volume, DiffSidecar offered, ByteBuffer memory)
      throws IOException;

  /** Empty unless the diffs are consecutive, entirely new, and fit into one bundle. */
  Optional<BundlePlan> planBundle(String volume, List<DiffSidecar> offered) throws IOException;

  DiffStore diffStore(String volume) throws IOException;

  /**
   * Called when the storage server reports that, as of {@code at}, this cut was still the newest
   * and nothing had been written after it.
   */
  void recordNoWritesSinceCut(String volume, int session, long gid, Instant at);

  /** A wdiff that is being received. Closing it without a commit deletes it. */
  interface IncomingDiff extends Closeable {
    /**
     * @param bytes the next chunk, preferably aligned for direct IO; every chunk except the last
     *     must be a multiple of 64 KiB
     */
    void write(ByteBuffer bytes) throws IOException;

    /**
     * The wdiff is durable when this returns. The data is made durable first, then the sidecar,
     * then the wdiff's name.
     */
    void commit() throws IOException;
  }
}
