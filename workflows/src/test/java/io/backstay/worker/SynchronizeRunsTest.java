package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The Synchronize run (rule R5). */
class SynchronizeRunsTest {
  private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
  }

  @AfterEach
  void close() {
    group.close();
  }

  private SynchronizeWorkflow.Result synchronize(Boolean stop) throws Exception {
    return group.expectResult(
        new SynchronizeWorkflow.Input("log0", "a1", stop, null), SynchronizeWorkflow.Result.class);
  }

  private VolumeRecord record(String server) {
    return group.servers.recordAt(server, "log0").orElseThrow();
  }

  @Test
  void theLogGoesToTheOtherArchiveUntilSynchronizationIsStopped() throws Exception {
    SynchronizeWorkflow.Result begun = synchronize(null);
    assertThat(begun.synchronous()).isTrue();
    assertThat(record("s0").archives()).containsExactly("a0", "a1");
    assertThat(record("s0").replicas()).isEmpty();
    assertThat(record("s0")).isEqualTo(record("c0")).isEqualTo(record("a0"));
    assertThat(synchronize(true).synchronous()).isFalse();
    assertThat(record("s0").archives()).containsExactly("a0");
    assertThat(record("s0").replicas()).containsExactly("a1");
    assertThat(synchronize(true).version()).isEqualTo(record("c0").version());
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void thePrimaryArchiveAndPlainVolumesAreRefusedBeforeAnythingIsSent() throws Exception {
    ErrorInfo primary = group.expectError(new SynchronizeWorkflow.Input("log0", "a0", true, null));
    assertThat(primary.code()).isEqualTo(ErrorCode.BAD_INPUT);
    assertThat(primary.next()).contains("a different archive");
    ErrorInfo plain = group.expectError(new SynchronizeWorkflow.Input("vol0", "a1", null, null));
    assertThat(plain.code()).isEqualTo(ErrorCode.NEEDS_LOG);
    assertThat(record("s0").allArchives()).isEqualTo(List.of("a0"));
  }
}
