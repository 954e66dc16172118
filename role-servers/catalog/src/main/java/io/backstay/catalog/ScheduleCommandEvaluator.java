package io.backstay.catalog;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;

/** Handles schedule commands. A schedule is allowed to name unknown volumes. */
final class ScheduleCommandEvaluator {
  /** All schedules must fit into the frame of one reply. */
  private static final int BYTES_MAX = FrameCodec.HEAD_BYTES_MAX / 4 * 3;

  private ScheduleCommandEvaluator() {}

  static Decision write(CatalogState state, Command.WriteSchedule write) {
    ScheduleRecord wanted = write.schedule();
    if (wanted == null)
      return CatalogCommandEvaluator.badInput(
          state, "the command is incomplete", "write a schedule", "no record");
    Optional<ScheduleRecord> stored = Optional.ofNullable(state.schedules().get(wanted.name()));
    long version = stored.map(ScheduleRecord::version).orElse(0L);
    boolean again =
        version > wanted.version()
            && stored.filter(schedule -> schedule.equals(wanted.withVersion(version))).isPresent();
    if (again) return CatalogCommandEvaluator.unchanged(state, new Reply.Written(version));
    if (version != wanted.version())
      return CatalogCommandEvaluator.versionConflict(
          state, "schedule " + wanted.name(), version, wanted.version());
    long next = state.revision() + 1;
    Decision decision =
        CatalogCommandEvaluator.changed(
            state,
            List.of(new CatalogChange.ScheduleWritten(wanted.withVersion(next))),
            new Reply.Written(next));
    return Cbor.write(List.copyOf(decision.next().schedules().values())).length > BYTES_MAX
        ? CatalogCommandEvaluator.refused(
            state,
            CatalogCommandEvaluator.fullError(
                "schedules", "combine schedules; one schedule can cover many volumes"))
        : decision;
  }

  static Decision remove(CatalogState state, Command.RemoveSchedule remove) {
    return remove.name() == null || !state.schedules().containsKey(remove.name())
        ? CatalogCommandEvaluator.unchanged(state, new Reply.Done())
        : CatalogCommandEvaluator.changed(
            state, List.of(new CatalogChange.ScheduleRemoved(remove.name())), new Reply.Done());
  }
}
