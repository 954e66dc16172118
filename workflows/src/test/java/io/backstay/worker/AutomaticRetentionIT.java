package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ScheduleRecord;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** The run of the schedule that {@code retention set} adds (rule G4). */
class AutomaticRetentionIT {
  private static final TestGroup GROUP = TestGroup.start();

  @AfterAll
  static void stop() throws Exception {
    GROUP.close();
  }

  private static String done() throws Exception {
    ScheduleRecord daily =
        RetentionScheduleResolver.newAutomaticSchedule("a0", List.of(), Instant.EPOCH);
    var input = new ForEachVolumeWorkflow.Input(daily.volumes(), daily.run(), daily.with());
    RunOutcome outcome = GROUP.await(GROUP.runs.start(input));
    assertThat(outcome).isInstanceOf(RunOutcome.Completed.class);
    return ((RunOutcome.Completed) outcome).result().path("done").toString();
  }

  @Test
  void automaticRetentionCoversOnlyVolumesThatAreDue() throws Exception {
    GROUP.servers.protectLogged("log0", 10);
    GROUP.servers.protectLogged("log1", 10);
    assertThat(done()).isEqualTo("[]");
    GROUP.servers.retainFrom("log1", Instant.EPOCH);
    assertThat(done()).isEqualTo("[\"log1\"]");
  }
}
