package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The ChangeStandby and SwitchTarget runs (rule R8). */
class SwitchTargetRunsIT {
  private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
  }

  @AfterEach
  void close() {
    group.close();
  }

  private VolumeRecord record(String server) {
    return group.servers.recordAt(server, "log0").orElseThrow();
  }

  private ChangeStandbyWorkflow.Result add() throws Exception {
    return group.expectResult(
        new ChangeStandbyWorkflow.Input("log0", "s1", null, null, null),
        ChangeStandbyWorkflow.Result.class);
  }

  private static ChangeStandbyWorkflow.Input removal(Boolean gone) {
    return new ChangeStandbyWorkflow.Input("log0", "s1", null, true, gone);
  }

  private SwitchTargetWorkflow.Result change(String to, boolean accept) throws Exception {
    return group.expectResult(
        new SwitchTargetWorkflow.Input("log0", to, accept), SwitchTargetWorkflow.Result.class);
  }

  @Test
  void aStandbyIsAddedAndRemoved() throws Exception {
    assertThat(add().target()).isEqualTo("s0");
    assertThat(record("s0")).isEqualTo(record("c0")).isEqualTo(record("s1"));
    assertThat(record("c0").storages()).containsExactly("s0", "s1");
    assertThat(add().version()).as("again").isEqualTo(record("c0").version());
    ErrorInfo deleted = group.expectError(new DeleteVolumeWorkflow.Input("log0", null, null));
    assertThat(deleted.next()).contains("backstay volume standby remove log0 --server s1");
    assertThat(group.expectResult(removal(null), ChangeStandbyWorkflow.Result.class).removed())
        .isTrue();
    assertThat(record("c0").standbys()).isEmpty();
    assertThat(group.servers.hasVolume("s1", "log0")).isFalse();
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aStandbyThatRefusesTheVolumeIsNotRecorded() throws Exception {
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start
                && start.work() instanceof Work.AddVolume,
        ErrorInfo.of(ErrorCode.IN_USE, "the device is in use"));
    ErrorInfo error =
        group.expectError(new ChangeStandbyWorkflow.Input("log0", "s1", null, null, null));
    assertThat(error.code()).isEqualTo(ErrorCode.IN_USE);
    assertThat(record("c0").standbys()).isEmpty();
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aPermanentlyLostStandbyIsForgotten() throws Exception {
    add();
    group.servers.stop("s1");
    group.expectResult(removal(true), ChangeStandbyWorkflow.Result.class);
    assertThat(record("c0").standbys()).isEmpty();
  }

  @Test
  void theStandbyBecomesTheTarget() throws Exception {
    add();
    SwitchTargetWorkflow.Result result = change("s1", false);
    assertThat(result.before()).isEqualTo("s0");
    assertThat(record("c0").storage()).isEqualTo("s1");
    assertThat(record("c0").standbys()).extracting(StandbyServer::storage).containsExactly("s0");
    assertThat(record("s1")).isEqualTo(record("c0")).isEqualTo(record("a0"));
    assertThat(change("s1", false).gid()).as("again").isNull();
    assertThat(change("s0", false).target()).as("and back").isEqualTo("s0");
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void differingDataIsRefusedUntilTheDifferenceIsAccepted() throws Exception {
    add();
    group.servers.makeDifferent("s1");
    ErrorInfo error = group.expectError(new SwitchTargetWorkflow.Input("log0", "s1", null));
    assertThat(error.message()).isEqualTo("s0 and s1 have different data");
    assertThat(error.next()).contains("backstay volume standby promote log0 s1 --yes");
    assertThat(record("c0").standbys()).noneMatch(StandbyServer::successor);
    assertThat(change("s1", true).target()).isEqualTo("s1");
  }

  @Test
  void theOldTargetMayBeDownIfThatIsAccepted() throws Exception {
    add();
    group.servers.stop("s0");
    ErrorInfo error = group.expectError(new SwitchTargetWorkflow.Input("log0", "s1", null));
    assertThat(error.found()).contains("s0 does not answer");
    assertThat(change("s1", true).target()).isEqualTo("s1");
  }

  /** The standby refuses to send, because the switch to it is no longer planned. */
  @Test
  void aFailureRollsEverythingBack() throws Exception {
    add();
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start && start.work() instanceof Work.Backup,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "no proxy is set"));
    group.expectError(new SwitchTargetWorkflow.Input("log0", "s1", null));
    assertThat(record("c0").storage()).isEqualTo("s0");
    assertThat(record("c0").standbys())
        .extracting(StandbyServer::successor)
        .isEqualTo(List.of(false));
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** A switch that was terminated before the standby became the target. */
  @Test
  void dataSentByAnEarlierRunIsNotResent() throws Exception {
    add();
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start && start.work() instanceof Work.Backup,
        ErrorInfo.of(ErrorCode.LOG_INTACT, "the archive is not missing any part of the log"));
    assertThat(change("s1", false).gid()).isNull();
    assertThat(record("c0").storage()).isEqualTo("s1");
  }
}
