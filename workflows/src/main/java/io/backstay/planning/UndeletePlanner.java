package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import io.backstay.workflow.volume.UndeletePlan;
import io.backstay.workflow.volume.UndeleteWorkflow;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Determines which servers can recover a cleared volume. */
record UndeletePlanner(ServerCalls calls) {
  UndeletePlan plan(Plan.Head head, UndeleteWorkflow.Input input) throws RefusedException {
    CatalogView view = calls.catalog();
    ServersAsked asked = new ServersAsked(calls);
    List<String> all = view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList();
    Map<String, Reply.Volumes> answers = asked.volumes(all);
    List<String> unreachable =
        all.stream().filter(archive -> !answers.containsKey(archive)).toList();
    Optional<ProtectionRecord> now = Optional.ofNullable(view.volumes().get(input.volume()));
    Optional<Recoverable> newest = Recoverable.volume(Recoverable.in(answers), input.name());
    ProtectionRecord record;
    if (newest.isPresent()) {
      record = calls.volume(newest.get().copy()).named(input.volume());
      if (now.filter(protectionRecord -> !protectionRecord.born().equals(record.born()))
          .isPresent()) throw isTaken(input, newest.get());
    } else {
      record =
          now.filter(protectionRecord ->
                  isStillReserved(view, input) || isBackInPart(asked, protectionRecord))
              .orElseThrow(
                  () -> unreachable.isEmpty() ? nothing(input) : unanswered(input, unreachable));
    }
    long epoch =
        answers.values().stream()
            .flatMap(volumes -> volumes.find(input.volume()).stream())
            .mapToLong(Reply.VolumeFacts::epoch)
            .max()
            .orElse(0);
    List<String> archives = record.copies().stream().filter(answers::containsKey).toList();
    if (archives.isEmpty() && !unreachable.isEmpty()) throw unanswered(input, unreachable);
    return new UndeletePlan(head, record, epoch, archives);
  }

  /** Whether a terminated run still holds the reservation. If so, this run repeats the steps. */
  private static boolean isStillReserved(CatalogView view, UndeleteWorkflow.Input input) {
    return view.reservations().stream()
        .anyMatch(held -> held.workflowId().equals(input.workflowId()));
  }

  /** Whether an earlier run was interrupted before it reached the storage server. */
  private static boolean isBackInPart(ServersAsked asked, ProtectionRecord record) {
    if (record.retired().isPresent()) return false;
    Optional<Reply.VolumeFacts> there =
        asked.answers(record.volume(), List.of(record.storage())).get(record.storage());
    return there != null && there.isEmpty();
  }

  private static RefusedException nothing(UndeleteWorkflow.Input input) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.UNKNOWN_VOLUME, "no archive can undelete '%s'".formatted(input.name()))
            .attempted(input.summary())
            .found(
                "the volume was never cleared, was cleared more than 7 days ago, or was"
                    + " purged because the disk filled up")
            .next("to list everything that can be undeleted: backstay volume list --deleted"));
  }

  /** The run waits, because the volume may be on one of these archives (rule K4). */
  private static RefusedException unanswered(
      UndeleteWorkflow.Input input, List<String> unreachable) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.UNREACHABLE,
                "no answer from %s, which may have '%s'"
                    .formatted(String.join(", ", unreachable), input.name()))
            .attempted(input.summary())
            .next("Backstay will retry until the server is back"));
  }

  private static RefusedException isTaken(UndeleteWorkflow.Input input, Recoverable cleared) {
    return new RefusedException(
        Refusal.of(RefusalCode.ALREADY_EXISTS, "another volume now has this name")
            .attempted(input.summary())
            .found("%s was cleared at %s".formatted(cleared.copy(), cleared.deleted()))
            .next(
                "restore the cleared volume's data to a file: backstay restore %s --archive %s --to PATH"
                    .formatted(cleared.copy(), cleared.archive())));
  }
}
