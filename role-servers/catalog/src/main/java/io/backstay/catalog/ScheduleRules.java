package io.backstay.catalog;

import io.backstay.catalog.CatalogRules.Decision;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Optional;

/** Handles schedule commands. A schedule is allowed to name unknown volumes. */
final class ScheduleRules {
  /** All schedules must fit into the frame of one reply. */
  private static final int BYTES_MAX = FrameCodec.HEAD_BYTES_MAX / 4 * 3;

  private ScheduleRules() {}

  static Decision write(CatalogState state, Command.WriteSchedule write) {
    ScheduleRecord wanted = write.schedule();
    if (wanted == null)
      return CatalogRules.badInput(
          state, "the command is incomplete", "write a schedule", "no record");
    Optional<ScheduleRecord> stored = Optional.ofNullable(state.schedules().get(wanted.name()));
    long version = stored.map(ScheduleRecord::version).orElse(0L);
    boolean again =
        version > wanted.version()
            && stored.filter(schedule -> schedule.equals(wanted.withVersion(version))).isPresent();
    if (again) return CatalogRules.unchanged(state, new Reply.Written(version));
    if (version != wanted.version())
      return CatalogRules.versionConflict(
          state, "schedule " + wanted.name(), version, wanted.version());
    long next = state.revision() + 1;
    Decision decision =
        CatalogRules.changed(
            state,
            List.of(new CatalogChange.ScheduleWritten(wanted.withVersion(next))),
            new Reply.Written(next));
    return Cbor.write(List.copyOf(decision.next().schedules().values())).length > BYTES_MAX
        ? CatalogRules.refused(
            state,
            CatalogRules.fullError(
                "schedules", "combine schedules; one schedule can cover many volumes"))
        : decision;
  }

  static Decision remove(CatalogState state, Command.RemoveSchedule remove) {
    return remove.name() == null || !state.schedules().containsKey(remove.name())
        ? CatalogRules.unchanged(state, new Reply.Done())
        : CatalogRules.changed(
            state, List.of(new CatalogChange.ScheduleRemoved(remove.name())), new Reply.Done());
  }
}
