package io.backstay.archive.images;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BucketWork;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.HealRequest;
import io.backstay.model.OperationReport.State;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The results of checking a volume's data. They are stored with the volume because damage can
 * outlast its ledger entry.
 *
 * @param foundDamage operations that found damage, newest first, at most one for each point. An
 *     entry is removed when a later operation finds the same data intact, or when the result of a
 *     heal supersedes the entry
 * @param proven time of the newest point that was compared with the source and found equal; empty
 *     if damage has been found since
 */
public record VerificationResults(
    List<LedgerEntry> foundDamage,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> proven) {
  public static final VerificationResults NONE =
      new VerificationResults(List.of(), Optional.empty());

  /**
   * One damage report is enough to raise a finding. Older reports matter only once all newer ones
   * are resolved.
   */
  static final int FOUND_DAMAGE_MAX = 16;

  public VerificationResults {
    foundDamage = List.copyOf(foundDamage);
  }

  /**
   * A check of one point says nothing about other points. A heal covers all points: if damage
   * remains afterwards, no archive has the correct data.
   */
  VerificationResults withResult(LedgerEntry ended) {
    if (!isDamageReport(ended) && ended.state() != State.DONE) return this;
    Optional<Instant> proof =
        ended.result().orElse(null) instanceof WorkResult.SourceVerified verified
                && verified.proven()
            ? Optional.of(verified.time())
            : Optional.empty();
    OptionalLong gid = gidFullyReadBy(ended.work());
    List<LedgerEntry> next = new ArrayList<>(foundDamage);
    if (ended.work() instanceof HealRequest) next.clear();
    else if (isDamageReport(ended) || gid.isPresent() || proof.isPresent())
      next.removeIf(report -> gidFullyReadBy(report.work()).equals(gid));
    if (!isDamageReport(ended)) return new VerificationResults(next, proof.or(() -> proven));
    next.addFirst(ended);
    return new VerificationResults(
        next.subList(0, Math.min(next.size(), FOUND_DAMAGE_MAX)), Optional.empty());
  }

  /** Whether the operation found damage. */
  public static boolean isDamageReport(LedgerEntry entry) {
    // Of all bucket work, only an upload reads the archive's own data.
    if (entry.work() instanceof BucketWork && !(entry.work() instanceof BucketWork.UploadPoints))
      return false;
    Optional<ErrorCode> code = entry.error().map(ErrorInfo::code);
    return code.equals(Optional.of(ErrorCode.CORRUPT))
        || code.equals(Optional.of(ErrorCode.VERIFICATION_FAILED));
  }

  /** The gid of the point, if the work reads a whole point. */
  public static OptionalLong gidFullyReadBy(Work work) {
    return switch (work) {
      case Work.Verify verify -> OptionalLong.of(verify.gid());
      case Work.Restore restore -> OptionalLong.of(restore.gid());
      case RestoreDrillRequest drill -> OptionalLong.of(drill.gid());
      default -> OptionalLong.empty();
    };
  }
}
