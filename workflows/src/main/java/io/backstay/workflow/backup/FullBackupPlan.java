package io.backstay.workflow.backup;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.volume.ResizePlan;
import java.util.List;
import java.util.Optional;

/**
 * The storage server and the archive for a full backup.
 *
 * @param replicas archives to which the backup is replicated afterwards
 * @param growth present if the volume's file has grown, in which case the volume is resized first
 */
public record FullBackupPlan(
    Head head,
    String volume,
    String storage,
    String archive,
    String archiveAddress,
    long sizeBytes,
    long bytesPerSecondMax,
    VolumeKind kind,
    List<String> replicas,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ResizePlan> growth)
    implements Plan {
  public FullBackupPlan {
    replicas = List.copyOf(replicas);
  }

  /**
   * @param archive one of the volume's archives; empty for its primary archive
   * @throws RefusedException {@code bad-input} or {@code unknown-server}
   */
  public static FullBackupPlan choose(
      Head head,
      CatalogView view,
      ProtectionRecord record,
      Optional<String> archive,
      long bytesPerSecondMax)
      throws RefusedException {
    ServerRecord to = ArchiveChoice.of(view, record, archive);
    if (record.replicas().contains(to.name()))
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "%s is a replica".formatted(to.name()))
              .attempted("back up %s to that archive".formatted(record.volume()))
              .found("a replica gets its data from another archive")
              .next("backstay replicate %s --to %s".formatted(record.volume(), to.name())));
    return new FullBackupPlan(
        head,
        record.volume(),
        record.storage(),
        to.name(),
        to.address(),
        record.sizeBytes(),
        bytesPerSecondMax,
        record.kind(),
        others(record, to.name()),
        Optional.empty());
  }

  public FullBackupPlan after(Optional<ResizePlan> growing) {
    return new FullBackupPlan(
        head,
        volume,
        storage,
        archive,
        archiveAddress,
        growing.map(plan -> plan.record().sizeBytes()).orElse(sizeBytes),
        bytesPerSecondMax,
        kind,
        replicas,
        growing);
  }

  /**
   * Archives that receive the backup by replication (rule H7). Logged volumes need this too,
   * because the log contains no image.
   */
  private static List<String> others(ProtectionRecord record, String archive) {
    return archive.equals(record.primary()) ? record.copiesBut(archive) : record.replicas();
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String words() {
    String first = growth.map(plan -> plan.words() + ", then ").orElse("");
    return "%ssend %s of %s from %s to %s%s"
        .formatted(
            first, Plan.bytes(sizeBytes), volume, storage, archive, Plan.rate(bytesPerSecondMax));
  }
}
