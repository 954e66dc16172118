package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.RequestingRun;
import io.backstay.operation.OperationMetrics.Progress;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class OperationMetricsTest {
  private static OperationReport restore(String volume, long bytesDone, long lastSecond) {
    return RecordFixtures.operationReport(
        "r/" + lastSecond,
        OperationKind.RESTORE,
        volume,
        "a0",
        OperationReport.State.RUNNING,
        "",
        bytesDone,
        1000,
        0,
        0,
        Instant.EPOCH,
        Instant.ofEpochSecond(lastSecond),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        RequestingRun.NONE);
  }

  @Test
  void aStalledRestoreIsNotHiddenByOthersOfTheSameVolume() {
    List<OperationReport> running =
        List.of(
            restore("v0", 1, 90), restore("v0", 2, 10), restore("v0", 4, 80), restore("v1", 8, 70));
    assertThat(OperationMetrics.progress(running).values())
        .containsExactlyInAnyOrder(
            new Progress(7, Instant.ofEpochSecond(10)), new Progress(8, Instant.ofEpochSecond(70)));
  }
}
