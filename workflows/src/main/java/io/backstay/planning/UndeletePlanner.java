package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.TrashEntry;
import io.backstay.workflow.volume.UndeletePlan;
import io.backstay.workflow.volume.UndeleteWorkflow;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Determines which servers can recover a deleted volume. */
final class UndeletePlanner {
  private final ActivityRpcClient calls;

  UndeletePlanner(ActivityRpcClient calls) {
    this.calls = calls;
  }

  UndeletePlan plan(Plan.Head head, UndeleteWorkflow.Input input) throws BackstayException {
    CatalogView view = calls.fetchCatalog();
    ServerQueries asked = new ServerQueries(calls);
    List<String> all = view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList();
    Map<String, Reply.Volumes> replies = asked.listVolumes(all);
    List<String> unreachable =
        all.stream().filter(archive -> !replies.containsKey(archive)).toList();
    Optional<VolumeRecord> now = Optional.ofNullable(view.volumes().get(input.volume()));
    Optional<TrashEntry> newest =
        TrashEntry.findDeletedVolume(TrashEntry.listFromReplies(replies), input.volumeOrCopyName());
    VolumeRecord record;
    if (newest.isPresent()) {
      record = calls.lookUpVolume(newest.get().copy()).withQuarantineName(input.volume());
      if (now.filter(volumeRecord -> !volumeRecord.createdVersion().equals(record.createdVersion()))
          .isPresent()) throw nameTakenError(input, newest.get());
    } else {
      record =
          now.filter(volumeRecord ->
                  isStillReserved(view, input) || isPartlyUndeleted(asked, volumeRecord))
              .orElseThrow(() ->
                  unreachable.isEmpty() ? notFound(input) : unreachableError(input, unreachable));
    }
    long epoch =
        replies.values().stream()
            .flatMap(volumes -> volumes.find(input.volume()).stream())
            .mapToLong(Reply.VolumeInfo::epoch)
            .max()
            .orElse(0);
    List<String> archives = record.allArchives().stream().filter(replies::containsKey).toList();
    if (archives.isEmpty() && !unreachable.isEmpty()) throw unreachableError(input, unreachable);
    return new UndeletePlan(head, record, epoch, archives);
  }

  /** Whether a terminated run still holds the reservation. If so, this run repeats the steps. */
  private static boolean isStillReserved(CatalogView view, UndeleteWorkflow.Input input) {
    return view.reservations().stream()
        .anyMatch(held -> held.workflowId().equals(input.workflowId()));
  }

  /** Whether an earlier run was interrupted before it reached the storage server. */
  private static boolean isPartlyUndeleted(ServerQueries asked, VolumeRecord record) {
    if (record.retired().isPresent()) return false;
    Optional<Reply.VolumeInfo> there =
        asked
            .volumeInfoIfReachable(record.volume(), List.of(record.storage()))
            .get(record.storage());
    return there != null && there.isEmpty();
  }

  private static BackstayException notFound(UndeleteWorkflow.Input input) {
    return ErrorCode.UNKNOWN_VOLUME
        .exception("no archive can undelete '%s'".formatted(input.volumeOrCopyName()))
        .attempted(input.summary())
        .found(
            "the volume was never deleted, was deleted more than 7 days ago, or was"
                + " purged because the disk filled up")
        .next("to list everything that can be undeleted: backstay volume list --deleted");
  }

  /** The run waits, because the volume may be on one of these archives. */
  private static BackstayException unreachableError(
      UndeleteWorkflow.Input input, List<String> unreachable) {
    return ErrorCode.UNREACHABLE
        .exception(
            "no answer from %s, which may have '%s'"
                .formatted(String.join(", ", unreachable), input.volumeOrCopyName()))
        .attempted(input.summary())
        .next("Backstay will retry until the server is back");
  }

  private static BackstayException nameTakenError(
      UndeleteWorkflow.Input input, TrashEntry deleted) {
    return ErrorCode.ALREADY_EXISTS
        .exception("another volume now has this name")
        .attempted(input.summary())
        .found("%s was deleted at %s".formatted(deleted.copy(), deleted.deleted()))
        .next(
            "restore the deleted volume's data to a file: backstay restore %s --archive %s --to PATH"
                .formatted(deleted.copy(), deleted.archive()));
  }
}
