package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.RequestingRun;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command.ListOperations.Filter;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Answers about the ledgers of a full group (rule G9). */
class BoundedReportCollectorTest {
  private static OperationReport report(int volume, State state, long second) {
    Instant at = Instant.ofEpochSecond(second);
    return RecordFixtures.operationReport(
        "r/" + second,
        OperationKind.FULL_BACKUP,
        "v" + volume,
        "s0",
        state,
        "",
        0,
        0,
        0,
        0,
        at,
        at,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        RequestingRun.NONE);
  }

  private static List<OperationReport> selected(Filter filter) {
    BoundedReportCollector selection = new BoundedReportCollector(filter);
    for (int i = 0; i < CatalogView.VOLUMES_MAX; i++)
      selection.add(List.of(report(i, State.CANCELLED, 10_000 - i), report(i, State.RUNNING, i)));
    return selection.newestFirst();
  }

  @Test
  void onlyTheNewestOperationsAreListed() {
    List<OperationReport> newest = selected(Filter.NEWEST);
    assertThat(newest).hasSize(1000);
    assertThat(newest.getFirst().volume()).isEqualTo("v0");
    assertThat(newest.getLast().volume()).isEqualTo("v999");
  }

  @Test
  void runningOperationsAreListedHoweverOldTheyAre() {
    assertThat(selected(Filter.RUNNING))
        .hasSize(CatalogView.VOLUMES_MAX)
        .allMatch(OperationReport::isRunning);
  }
}
