package io.backstay.operation;

import io.backstay.model.OperationReport;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command.ListOperations.Filter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Selects reports for one reply. The limit is the same for any number of volumes. */
final class BoundedReportCollector {
  private static final int NEWEST_MAX = 1000;

  /** Larger than the maximum number of volumes in a catalog. */
  private static final int SELECTED_MAX = 10_000;

  private final Filter filter;
  private final int limit;
  private final List<OperationReport> selected = new ArrayList<>();

  BoundedReportCollector(Filter filter) {
    this.filter = filter;
    this.limit = filter == Filter.NEWEST ? NEWEST_MAX : SELECTED_MAX;
  }

  void add(List<OperationReport> ledger) {
    matching(ledger.stream()).forEach(selected::add);
    if (selected.size() > 2 * limit) dropOldest();
  }

  private Stream<OperationReport> matching(Stream<OperationReport> all) {
    return switch (filter) {
      case NEWEST -> all;
      case RUNNING -> all.filter(OperationReport::isRunning);
      case DRILLS ->
          all.filter(report -> report.result().orElse(null) instanceof WorkResult.Drilled);
      case LAST_PROOFS ->
          all
              .filter(OperationReport::isSuccessfulVerification)
              .max(Comparator.comparing(OperationReport::lastProgress))
              .stream();
    };
  }

  List<OperationReport> newestFirst() {
    dropOldest();
    return List.copyOf(selected);
  }

  private void dropOldest() {
    selected.sort(Comparator.comparing(OperationReport::started).reversed());
    if (selected.size() > limit) selected.subList(limit, selected.size()).clear();
  }
}
