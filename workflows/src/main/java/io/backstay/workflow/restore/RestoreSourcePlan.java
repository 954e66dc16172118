package io.backstay.workflow.restore;

import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.policy.Plan;
import java.util.Optional;

/**
 * The point for an in-place restore, and its archive.
 *
 * @param isNewest whether to wait until the archive has received all writes, and then restore the
 *     newest point
 * @param gid gid of the point at planning time; with {@code isNewest}, a newer point may be
 *     restored instead
 * @param signed the record as the catalog signed it
 */
public record RestoreSourcePlan(
    Head head,
    VolumeRecord record,
    String archive,
    String archiveAddress,
    boolean isNewest,
    long gid,
    Optional<SignedContent> signed)
    implements Plan.Persistent {
  /** The gid to request from the storage server; empty for the newest point. */
  public Optional<Long> requestedGid() {
    return isNewest ? Optional.empty() : Optional.of(gid);
  }

  /** The updated record, if the restore changed the volume's file or device. */
  public Optional<VolumeRecord> updatedRecord(WorkResult.SourceRestored done) {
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
  public String description() {
    return "replace the contents of %s at %s:%s with %s from %s"
        .formatted(
            volume(),
            record.storage(),
            record.device(),
            isNewest ? "the newest point" : "gid " + gid,
            archive);
  }
}
