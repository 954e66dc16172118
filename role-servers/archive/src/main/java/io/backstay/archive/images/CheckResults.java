package io.backstay.archive.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BucketWork;
import io.backstay.model.Heal;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RestoreDrill;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.volume.LedgerEntry;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The results of checking a volume's data (rules P13 and P19). They are stored with the volume
 * because damage can outlast its ledger entry (rule G11).
 *
 * @param doubts operations that found damage, newest first, at most one for each point. An entry is
 *     removed when a later operation finds the same data intact, or when the result of a heal
 *     supersedes the entry
 * @param proven time of the newest point that was compared with the source and found equal; empty
 *     if damage has been found since
 */
public record CheckResults(
    List<LedgerEntry> doubts,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> proven) {
  public static final CheckResults NONE = new CheckResults(List.of(), Optional.empty());

  /**
   * One damage report is enough to raise a finding. Older reports matter only once all newer ones
   * are resolved.
   */
  static final int DOUBTS_MAX = 16;

  public CheckResults {
    doubts = List.copyOf(doubts);
  }

  /**
   * A check of one point says nothing about other points. A heal covers all points: if damage
   * remains afterwards, no archive has the correct data.
   */
  CheckResults after(LedgerEntry ended) {
    if (!isDoubt(ended) && ended.state() != State.DONE) return this;
    Optional<Instant> proof =
        ended.result().orElse(null) instanceof WorkResult.SourceVerified verified
                && verified.proven()
            ? Optional.of(verified.time())
            : Optional.empty();
    OptionalLong gid = gid(ended.work());
    List<LedgerEntry> next = new ArrayList<>(doubts);
    if (ended.work() instanceof Heal) next.clear();
    else if (isDoubt(ended) || gid.isPresent() || proof.isPresent())
      next.removeIf(doubt -> gid(doubt.work()).equals(gid));
    if (!isDoubt(ended)) return new CheckResults(next, proof.or(() -> proven));
    next.addFirst(ended);
    return new CheckResults(next.subList(0, Math.min(next.size(), DOUBTS_MAX)), Optional.empty());
  }

  /** Whether the operation found damage. */
  public static boolean isDoubt(LedgerEntry entry) {
    // Of all bucket work, only an upload reads the archive's own data.
    if (entry.work() instanceof BucketWork && !(entry.work() instanceof BucketWork.UploadPoints))
      return false;
    Optional<RefusalCode> code = entry.refusal().map(Refusal::code);
    return code.equals(Optional.of(RefusalCode.CORRUPT))
        || code.equals(Optional.of(RefusalCode.VERIFICATION_FAILED));
  }

  /** The gid of the point, if the work reads a whole point. */
  public static OptionalLong gid(Work work) {
    return switch (work) {
      case Work.Verify verify -> OptionalLong.of(verify.gid());
      case Work.Restore restore -> OptionalLong.of(restore.gid());
      case RestoreDrill drill -> OptionalLong.of(drill.gid());
      default -> OptionalLong.empty();
    };
  }
}
