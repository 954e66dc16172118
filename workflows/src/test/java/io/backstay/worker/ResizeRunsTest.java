package io.backstay.worker;

import static io.backstay.activity.MemoryServers.DEVICE;
import static io.backstay.activity.MemoryServers.DEVICE_BYTES;
import static io.backstay.activity.MemoryServers.VOLUME_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.wire.Command;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The Resize run (rules L9, K2). */
class ResizeRunsTest {
  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  private ResizeWorkflow.Result resize(long bytes) throws Exception {
    return group.expectResult(new ResizeWorkflow.Input("vol0", bytes), ResizeWorkflow.Result.class);
  }

  private List<Long> sizes() {
    return List.of("c0", "a0", "s0").stream()
        .map(server -> group.servers.sizeAt(server, "vol0"))
        .toList();
  }

  /** Rule L9: the archive is resized first. */
  @Test
  void aVolumeGrowsAtItsArchiveAndThenAtItsStorage() throws Exception {
    assertThat(resize(DEVICE_BYTES))
        .isEqualTo(new ResizeWorkflow.Result("vol0", DEVICE_BYTES, VOLUME_BYTES));
    assertThat(sizes()).containsOnly(DEVICE_BYTES);
    assertThat(group.servers.journal().stream().filter(call -> call.endsWith(" StartOperation")))
        .containsExactly("a0 StartOperation", "s0 StartOperation");
    assertThat(group.servers.points("vol0")).hasSize(2);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void resizingToTheCurrentSizeSucceedsAndChangesNothing() throws Exception {
    assertThat(resize(VOLUME_BYTES))
        .isEqualTo(new ResizeWorkflow.Result("vol0", VOLUME_BYTES, VOLUME_BYTES));
    assertThat(group.servers.journal())
        .noneMatch(call -> call.endsWith(" StartOperation") || call.endsWith(" WriteVolumeRecord"));
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void anImpossibleRequestIsRefusedBeforeAnyServerIsNotified() throws Exception {
    assertThat(group.expectError(new ResizeWorkflow.Input("vol0", VOLUME_BYTES - 4096)).code())
        .isEqualTo(ErrorCode.WOULD_SHRINK);
    ErrorInfo error = group.expectError(new ResizeWorkflow.Input("vol0", DEVICE_BYTES + 4096));
    assertThat(error.code()).isEqualTo(ErrorCode.TOO_SMALL);
    assertThat(error.next()).startsWith("enlarge the device");
    assertThat(sizes()).containsOnly(VOLUME_BYTES);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule L9: the archive then has the larger size, which is harmless. */
  @Test
  void aResizeThatTheStorageRefusesIsCompletedOrRolledBackByTheNextRun() throws Exception {
    group.servers.refuse(
        (server, command) -> server.equals("s0") && command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "stopped meanwhile"));
    assertThat(group.expectError(new ResizeWorkflow.Input("vol0", DEVICE_BYTES)).code())
        .isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(sizes()).containsExactly(DEVICE_BYTES, DEVICE_BYTES, VOLUME_BYTES);
    assertThat(group.servers.isSteady()).isTrue();
    group.servers.clearCallHooks();
    resize(VOLUME_BYTES);
    assertThat(sizes()).containsOnly(VOLUME_BYTES);
    resize(DEVICE_BYTES);
    assertThat(sizes()).containsOnly(DEVICE_BYTES);
  }

  /** The disk image of a virtual machine, for example. */
  @Test
  void aVolumeGrowsWithItsFileAtTheNextBackup() throws Exception {
    SourceIdentity file = new SourceIdentity("file 7 made at 8", "");
    group.servers.protect(
        group.servers.recordAt("c0", "vol0").orElseThrow().withSource(DEVICE, file));
    group.expectResult(
        new HashBackupWorkflow.Input("vol0", null, null), HashBackupWorkflow.Result.class);
    assertThat(sizes()).containsOnly(DEVICE_BYTES);
    assertThat(group.servers.points("vol0")).hasSize(3);
    group.expectResult(
        new HashBackupWorkflow.Input("vol0", null, null), HashBackupWorkflow.Result.class);
    assertThat(group.servers.journal())
        .filteredOn(call -> call.endsWith("VolumeRecord"))
        .hasSize(1);
    assertThat(group.servers.isSteady()).isTrue();
  }
}
