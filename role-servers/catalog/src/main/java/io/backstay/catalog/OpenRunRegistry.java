package io.backstay.catalog;

import io.backstay.model.OpenRun;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BinaryOperator;

/**
 * The open runs, and when each schedule last started one. With these, an empty Temporal server can
 * carry on. Copies of the catalog omit them, so a rehearsal starts no run.
 *
 * @param open oldest first
 * @param began by schedule
 */
record OpenRunRegistry(List<OpenRun> open, SortedMap<String, Instant> began) {

  static final OpenRunRegistry EMPTY = new OpenRunRegistry(List.of(), new TreeMap<>());

  /** All open runs must fit into one reply. A typical run takes 1 KiB. */
  private static final int BYTES_MAX = 4 << 20;

  OpenRunRegistry {
    open = List.copyOf(open);
    began = Collections.unmodifiableSortedMap(new TreeMap<>(began));
  }

  OpenRunRegistry apply(CatalogChange change, Set<String> schedules) {
    return switch (change) {
      case CatalogChange.RunRecorded(OpenRun run) -> {
        List<OpenRun> runs = new ArrayList<>(without(run.originalRunId()));
        runs.add(run);
        runs.sort(Comparator.comparing(OpenRun::started));
        SortedMap<String, Instant> times = new TreeMap<>(began);
        run.schedule()
            .filter(schedules::contains)
            .ifPresent(
                name -> times.merge(name, run.started(), BinaryOperator.maxBy(Instant::compareTo)));
        yield new OpenRunRegistry(runs, times);
      }
      case CatalogChange.RunRemoved(String id) -> new OpenRunRegistry(without(id), began);
      case CatalogChange.ScheduleRemoved(String name) -> {
        SortedMap<String, Instant> times = new TreeMap<>(began);
        times.remove(name);
        yield new OpenRunRegistry(open, times);
      }
      default -> this;
    };
  }

  private List<OpenRun> without(String originalRunId) {
    return open.stream().filter(run -> !run.originalRunId().equals(originalRunId)).toList();
  }

  private Optional<OpenRun> find(String originalRunId) {
    return open.stream().filter(run -> run.originalRunId().equals(originalRunId)).findFirst();
  }

  /** The first plan and a cancellation are final, whatever is recorded later. */
  static CatalogCommandEvaluator.Decision record(CatalogState state, OpenRun given) {
    Optional<OpenRun> known = state.runs().find(given.originalRunId());
    OpenRun run =
        known
            .map(openRun ->
                openRun.withPlanAndCancellation(
                    openRun.plan().or(given::plan), openRun.cancelled() || given.cancelled()))
            .orElse(given);
    if (known.equals(Optional.of(run)))
      return CatalogCommandEvaluator.unchanged(state, new Reply.Done());
    int bytes = Cbor.write(run).length;
    if (bytes > OpenRun.BYTES_MAX)
      return CatalogCommandEvaluator.badInput(
          state,
          "a run must not exceed %d bytes".formatted(OpenRun.BYTES_MAX),
          "record " + run.workflowId(),
          bytes + " bytes");
    if (bytes + Cbor.write(state.runs().without(run.originalRunId())).length > BYTES_MAX)
      return CatalogCommandEvaluator.refused(
          state,
          CatalogCommandEvaluator.fullError("open runs", "wait until some runs have finished"));
    return CatalogCommandEvaluator.changed(
        state, List.of(new CatalogChange.RunRecorded(run)), new Reply.Done());
  }

  static CatalogCommandEvaluator.Decision cancel(CatalogState state, String workflowId) {
    Optional<OpenRun> newest =
        state.runs().open.reversed().stream()
            .filter(run -> run.workflowId().equals(workflowId))
            .findFirst();
    if (newest.isEmpty())
      return CatalogCommandEvaluator.unchanged(state, new Reply.OpenRuns(List.of()));
    OpenRun cancelled = newest.get().withPlanAndCancellation(newest.get().plan(), true);
    Reply reply = new Reply.OpenRuns(List.of(cancelled));
    return newest.get().cancelled()
        ? CatalogCommandEvaluator.unchanged(state, reply)
        : CatalogCommandEvaluator.changed(
            state, List.of(new CatalogChange.RunRecorded(cancelled)), reply);
  }

  static CatalogCommandEvaluator.Decision remove(CatalogState state, String originalRunId) {
    return state.runs().find(originalRunId).isEmpty()
        ? CatalogCommandEvaluator.unchanged(state, new Reply.Done())
        : CatalogCommandEvaluator.changed(
            state, List.of(new CatalogChange.RunRemoved(originalRunId)), new Reply.Done());
  }

  /** After a recovery, rounds that were due before it are not made up. */
  static Reply.Schedules schedules(CatalogState state) {
    Map<String, Instant> times = new TreeMap<>(state.runs().began);
    if (!state.loss().equals(CatalogState.LostChanges.NONE))
      for (String name : state.schedules().keySet()) times.putIfAbsent(name, state.loss().found());
    return new Reply.Schedules(List.copyOf(state.schedules().values()), times);
  }
}
