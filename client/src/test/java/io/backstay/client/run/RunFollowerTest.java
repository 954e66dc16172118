package io.backstay.client.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunStatus;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RunFollowerTest {
  @ParameterizedTest
  @CsvSource({"0, 0, 100", "5, 20, 110", "20, 20, 140", "30, 20, 140"})
  void aStepAdvancesTheRunByItsShare(long done, long total, long ofRun) {
    var progressSlice = new RunStatus.ProgressSlice(100, 40, 1000);
    var status =
        new RunStatus(
            OperationKind.VERIFY,
            "*",
            "reading",
            null,
            "a0",
            "op",
            null,
            null,
            null,
            progressSlice);

    assertThat(
            RunFollower.toOverallProgress(
                Optional.of(status),
                new RunProgress("id", "reading", done, total, Optional.empty())))
        .isEqualTo(new RunProgress("id", "reading", ofRun, 1000, Optional.empty()));
  }
}
