package io.backstay.volume;

import io.backstay.model.OperationReport;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command.ListOperations.Which;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Selects reports for one reply. The limit is the same for any number of volumes (rule G9). */
final class ReportSelection {
  private static final int NEWEST_MAX = 1000;

  /** Larger than the maximum number of volumes in a catalog. */
  private static final int SELECTED_MAX = 10_000;

  private final Which which;
  private final int most;
  private final List<OperationReport> kept = new ArrayList<>();

  ReportSelection(Which which) {
    this.which = which;
    this.most = which == Which.NEWEST ? NEWEST_MAX : SELECTED_MAX;
  }

  void add(List<OperationReport> ledger) {
    wanted(ledger.stream()).forEach(kept::add);
    if (kept.size() > 2 * most) dropOldest();
  }

  private Stream<OperationReport> wanted(Stream<OperationReport> all) {
    return switch (which) {
      case NEWEST -> all;
      case RUNNING -> all.filter(OperationReport::running);
      case DRILLS -> all.filter(one -> one.result().orElse(null) instanceof WorkResult.Drilled);
      case LAST_PROOFS ->
          all
              .filter(OperationReport::proves)
              .max(Comparator.comparing(OperationReport::lastProgress))
              .stream();
    };
  }

  List<OperationReport> newestFirst() {
    dropOldest();
    return List.copyOf(kept);
  }

  private void dropOldest() {
    kept.sort(Comparator.comparing(OperationReport::started).reversed());
    if (kept.size() > most) kept.subList(most, kept.size()).clear();
  }
}
