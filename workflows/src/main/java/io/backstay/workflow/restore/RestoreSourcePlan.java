package io.backstay.workflow.restore;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Signed;
import io.backstay.model.WorkResult;
import io.backstay.policy.Plan;
import java.util.Optional;

/**
 * The point for an in-place restore, and its archive (rule P12).
 *
 * @param isNewest whether to wait until the archive has received all writes, and then restore the
 *     newest point
 * @param gid gid of the point at planning time; with {@code isNewest}, a newer point may be
 *     restored instead
 * @param signed the record as the catalog signed it
 */
public record RestoreSourcePlan(
    Head head,
    ProtectionRecord record,
    String archive,
    String archiveAddress,
    boolean isNewest,
    long gid,
    Optional<Signed> signed)
    implements Plan.Kept {
  /** The gid to request from the storage server; empty for the newest point. */
  public Optional<Long> wanted() {
    return isNewest ? Optional.empty() : Optional.of(gid);
  }

  /** The updated record, if the restore changed the volume's file or device. */
  public Optional<ProtectionRecord> recordAfter(WorkResult.SourceRestored done) {
    return done.source().map(source -> record.withSource(record.device(), source));
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return record.storage();
  }

  @Override
  public String words() {
    return "replace the contents of %s at %s:%s with %s from %s"
        .formatted(
            volume(),
            record.storage(),
            record.device(),
            isNewest ? "the newest point" : "gid " + gid,
            archive);
  }
}
