package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.Reservation;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * The next step toward one new copy of a volume.
 *
 * @param record the volume's current record
 * @param server the archive that gets the copy
 * @param isStorageUp whether the storage server can be told about the new copy now
 * @param stalledBackup workflow id of a backup that holds the volume while it waits for a lost
 *     archive or its host
 * @param waiting why the copy cannot be made; empty if it can, or if it is no longer needed
 */
public record NewCopyPlan(
    Head head,
    VolumeRecord record,
    String server,
    Step step,
    boolean isStorageUp,
    Optional<String> stalledBackup,
    Optional<String> waiting)
    implements Plan {
  private static final Set<OperationKind> BACKUPS =
      Set.of(OperationKind.FULL_BACKUP, OperationKind.HASH_BACKUP);

  /** How the copy is made. */
  public enum Step {
    SYNCHRONIZE,
    REPLICATE,
    NOTHING
  }

  /**
   * @param atStorage the volume's operations on its storage server
   */
  public static NewCopyPlan chooseNextStep(
      Head head,
      NewCopyPolicy.GroupState groupState,
      VolumeRecord record,
      String to,
      NewCopyPolicy.Decision decision,
      List<OperationReport> atStorage) {
    Step step =
        decision instanceof NewCopyPolicy.MakeCopy copy
            ? copy.continuous() ? Step.SYNCHRONIZE : Step.REPLICATE
            : Step.NOTHING;
    Optional<String> waiting =
        decision instanceof NewCopyPolicy.Deferred deferred
            ? Optional.of(deferred.message())
            : Optional.empty();
    return new NewCopyPlan(
        head,
        record,
        to,
        step,
        record.retired().isEmpty() && groupState.up().contains(record.storage()),
        stalledBackup(groupState, record, atStorage).filter(_ -> step != Step.NOTHING),
        waiting);
  }

  /**
   * A backup holds its volume for as long as it waits, which keeps the record from being changed.
   * Only a backup that waits for the lost primary archive, or for a storage server on the host of a
   * lost archive, gives way: any other server may just be restarting.
   */
  private static Optional<String> stalledBackup(
      NewCopyPolicy.GroupState groupState, VolumeRecord record, List<OperationReport> atStorage) {
    if (groupState.copies().containsKey(record.primary()) && !isStorageLost(groupState, record))
      return Optional.empty();
    return groupState.view().reservations().stream()
        .filter(held -> held.volume().equals(record.volume()) && BACKUPS.contains(held.operation()))
        // A logged volume may be receiving a backup on another archive.
        .filter(held ->
            atStorage.stream()
                .noneMatch(report ->
                    report.kind() == held.operation()
                        && report.isRunning()
                        && report.waiting().isEmpty()))
        .map(Reservation::workflowId)
        .findFirst();
  }

  private static boolean isStorageLost(NewCopyPolicy.GroupState groupState, VolumeRecord record) {
    Function<String, Optional<String>> host =
        server -> groupState.view().findServer(server).map(ServerRecord::host);
    return !groupState.up().contains(record.storage())
        && record.allArchives().stream()
            .filter(archive -> !groupState.copies().containsKey(archive))
            .map(host)
            .anyMatch(host.apply(record.storage())::equals);
  }

  /** Whether the archive must be added to the volume's record first. */
  public boolean addsArchiveToRecord() {
    return step != Step.NOTHING && !record.allArchives().contains(server);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String description() {
    return step == Step.NOTHING
        ? waiting.orElse(volume() + " has all its copies")
        : "copy %s to %s".formatted(volume(), server);
  }
}
