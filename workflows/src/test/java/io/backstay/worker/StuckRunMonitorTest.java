package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.StuckRun;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/** Healthy runs are not reported as stuck, since the advice is to terminate them (rule F3). */
class StuckRunMonitorTest {
  private static final Instant START = Instant.parse("2027-01-09T12:00:00Z");
  private static final StuckRun RESTORE = withoutPollers("restore/vol0", START);

  private Supplier<List<StuckRun>> temporal;
  private final StuckRunMonitor monitor = new StuckRunMonitor(() -> temporal.get());

  @Test
  void aRunIsReportedFromTheSecondCheckUntilItResumes() {
    assertThat(check(RESTORE)).isEmpty();
    assertThat(check(RESTORE, withoutPollers("restore/vol1", START))).containsExactly(RESTORE);
    assertThat(check()).isEmpty();
  }

  @Test
  void aNewRunWithTheSameIdIsCheckedTwiceToo() {
    check(RESTORE);
    assertThat(check(withoutPollers(RESTORE.workflowId(), START.plusSeconds(30)))).isEmpty();
  }

  @Test
  void checksBeforeAndAfterAnOutageDoNotConfirmEachOther() {
    check(RESTORE);
    temporal =
        () -> {
          throw Status.UNAVAILABLE.asRuntimeException();
        };
    assertThatThrownBy(monitor::check).isInstanceOf(StatusRuntimeException.class);
    assertThat(check(RESTORE)).isEmpty();
  }

  private List<StuckRun> check(StuckRun... found) {
    temporal = () -> List.of(found);
    monitor.check();
    return monitor.stuckRuns();
  }

  private static StuckRun withoutPollers(String workflowId, Instant start) {
    return new StuckRun(workflowId, "Restore", StuckRun.Cause.NO_POLLERS, start, "");
  }
}
