package io.backstay.workflow.backup;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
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
   * @throws BackstayException {@code bad-input} or {@code unknown-server}
   */
  public static FullBackupPlan choose(
      Head head,
      CatalogView view,
      VolumeRecord record,
      Optional<String> archive,
      long bytesPerSecondMax)
      throws BackstayException {
    ServerRecord to = ArchiveSelector.select(view, record, archive);
    if (record.replicas().contains(to.name()))
      throw ErrorCode.BAD_INPUT
          .exception("%s is a replica".formatted(to.name()))
          .attempted("back up %s to that archive".formatted(record.volume()))
          .found("a replica gets its data from another archive")
          .next("backstay replicate %s --to %s".formatted(record.volume(), to.name()));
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

  public FullBackupPlan withResizePlan(Optional<ResizePlan> growing) {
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
   * Archives that receive the backup by replication. Logged volumes need this too, because the log
   * contains no image.
   */
  private static List<String> others(VolumeRecord record, String archive) {
    return archive.equals(record.primary()) ? record.allArchivesExcept(archive) : record.replicas();
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String description() {
    String first = growth.map(plan -> plan.description() + ", then ").orElse("");
    return "%ssend %s of %s from %s to %s%s"
        .formatted(
            first,
            Plan.formatBytes(sizeBytes),
            volume,
            storage,
            archive,
            Plan.formatRateLimit(bytesPerSecondMax));
  }
}
