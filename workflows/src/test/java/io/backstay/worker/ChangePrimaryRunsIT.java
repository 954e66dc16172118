package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The ChangePrimary run (rule R6). */
class ChangePrimaryRunsIT {
  private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
    group.servers.addArchive("a1");
  }

  @AfterEach
  void close() {
    group.close();
  }

  private VolumeRecord record(String server, String volume) {
    return group.servers.recordAt(server, volume).orElseThrow();
  }

  private ChangePrimaryWorkflow.Result change(String volume, String to) throws Exception {
    return group.expectResult(
        new ChangePrimaryWorkflow.Input(volume, to, null), ChangePrimaryWorkflow.Result.class);
  }

  @Test
  void anotherArchiveBecomesThePrimaryAndTheOldOneStillGetsTheLog() throws Exception {
    ChangePrimaryWorkflow.Result result = change("log0", "a1");
    assertThat(result.before()).isEqualTo("a0");
    assertThat(record("s0", "log0"))
        .isEqualTo(record("c0", "log0"))
        .isEqualTo(record("a1", "log0"));
    assertThat(record("c0", "log0").primary()).isEqualTo("a1");
    assertThat(record("c0", "log0").archives()).containsExactly("a1", "a0");
    assertThat(change("log0", "a1").version()).isEqualTo(result.version());
    assertThat(change("log0", "a0").primary()).as("back again").isEqualTo("a0");
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void theOldPrimaryMayBeDown() throws Exception {
    group.servers.protect(record("c0", "log0").withAddedArchive("a1"));
    group.servers.stop("a0");
    assertThat(change("log0", "a1").primary()).isEqualTo("a1");
    assertThat(record("s0", "log0").primary()).isEqualTo("a1");
  }

  /**
   * It is unknown which points the old primary has, so a person must accept that the newest ones
   * may be missing.
   */
  @Test
  void anUnreachableOldPrimaryOfAPlainVolumeMustBeAccepted() throws Exception {
    group.servers.protect(record("c0", "vol0").withReplica("a1"));
    group.servers.stop("a0");
    ErrorInfo error = group.expectError(new ChangePrimaryWorkflow.Input("vol0", "a1", null));
    assertThat(error.code()).isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(error.next()).contains("--accept-gap");
    group.expectResult(
        new ChangePrimaryWorkflow.Input("vol0", "a1", true), ChangePrimaryWorkflow.Result.class);
    assertThat(record("s0", "vol0").archives()).containsExactly("a1");
    assertThat(record("s0", "vol0").replicas()).isEqualTo(List.of("a0"));
  }

  @Test
  void anArchiveThatDoesNotGetTheLogIsRefused() throws Exception {
    group.servers.protect(record("c0", "log0").withReplica("a1"));
    ErrorInfo error = group.expectError(new ChangePrimaryWorkflow.Input("log0", "a1", null));
    assertThat(error.code()).isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(error.next()).contains("backstay synchronize log0 --archive a1");
    assertThat(record("s0", "log0").primary()).isEqualTo("a0");
  }

  /** The other changes continue, and the failure names the one that failed. */
  @Test
  void anArchiveBecomesThePrimaryOfAllVolumesThatHaveACopyThere() throws Exception {
    group.servers.protectLogged("log1", 4);
    group.servers.protectLogged("log2", 4);
    group.servers.protect(record("c0", "log0").withAddedArchive("a1"));
    group.servers.protect(record("c0", "log1").withReplica("a1"));
    var all = new ForEachVolumeWorkflow.Input("*", "ChangePrimary", Map.of("to", "a1"));
    ErrorInfo error = group.expectError(all);
    assertThat(error.message()).isEqualTo("1 of 2 failed");
    assertThat(error.found()).contains("log1: a1 cannot become").contains("synchronize log1");
    assertThat(record("s0", "log0").primary()).isEqualTo("a1");
    group.servers.protect(record("c0", "log1").withAddedArchive("a1"));
    assertThat(group.expectResult(all, ForEachVolumeWorkflow.Result.class).done())
        .containsExactlyInAnyOrder("log0", "log1");
    assertThat(record("s0", "log1").primary()).isEqualTo("a1");
    assertThat(record("s0", "log2").allArchives()).isEqualTo(List.of("a0"));
  }

  /** A schedule that copied to the replica continues to work. */
  @Test
  void thePrimaryArchiveNeedsNoReplication() throws Exception {
    var schedule = new ForEachVolumeWorkflow.Input("*", "Replicate", Map.of("to", "a0"));
    assertThat(group.expectError(schedule).found()).contains("a0 has the only copy of log0");
    for (String volume : List.of("log0", "vol0"))
      group.servers.protect(record("c0", volume).withReplica("a1"));
    assertThat(group.expectResult(schedule, ForEachVolumeWorkflow.Result.class).nothingToDo())
        .containsExactlyInAnyOrder("log0", "vol0");
  }
}
