package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Compression;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.VolumeLogSettings.Change;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The SetVolume run (rules M3, K2). */
class SetVolumeRunsTest {
  private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 1);
  }

  @AfterEach
  void close() {
    group.close();
  }

  private static SetVolumeWorkflow.Input proxies(String... proxies) {
    return new SetVolumeWorkflow.Input(
        "log0", List.of(proxies), null, null, null, null, null, null, null, null);
  }

  private static SetVolumeWorkflow.Input limits(String log, String diffs) {
    return new SetVolumeWorkflow.Input(
        "log0", null, null, null, log, diffs, null, null, null, null);
  }

  private SetVolumeWorkflow.Result set(SetVolumeWorkflow.Input input) throws Exception {
    return group.expectResult(input, SetVolumeWorkflow.Result.class);
  }

  private VolumeRecord atTheStorage() {
    return group.servers.recordAt("s0", "log0").orElseThrow();
  }

  @Test
  void onlyTheNamedSettingsChangeAtCatalogAndStorage() throws Exception {
    VolumeRecord before = atTheStorage();
    SetVolumeWorkflow.Result result =
        set(
            new SetVolumeWorkflow.Input(
                "log0",
                null,
                LogReleasePolicy.ARCHIVE,
                Compression.parse("zstd:3"),
                "100MiB/s",
                null,
                "1m",
                LogFullPolicy.OVERFLOW,
                null,
                null));
    assertThat(result.version()).isEqualTo(2);
    assertThat(result.changes())
        .containsExactly(
            new Change("release-on", "proxy", "archive"),
            new Change("compression", "zstd:1", "zstd:3"),
            new Change("log-rate-limit", "none", "100.0 MiB/s"),
            new Change("cut-interval", "5s", "1m"),
            new Change("on-log-full", "block", "overflow"));
    assertThat(atTheStorage())
        .isEqualTo(
            before.withLogSettings(
                before.log().orElseThrow().withPolicyAndCutInterval(LogFullPolicy.OVERFLOW, 60),
                new ShippingSettings(
                    List.of("p0"),
                    LogReleasePolicy.ARCHIVE,
                    Compression.parse("zstd:3"),
                    100 << 20,
                    0L)))
        .isEqualTo(group.servers.recordAt("c0", "log0").orElseThrow());
    assertThat(group.servers.isSteady()).isTrue();
    assertThat(set(limits("none", "1MiB/s")).changes())
        .containsExactly(
            new Change("log-rate-limit", "100.0 MiB/s", "none"),
            new Change("diff-rate-limit", "none", "1.0 MiB/s"));
  }

  @Test
  void turningSharingOffReachesTheArchivesOfBothKindsOfVolume() throws Exception {
    for (String volume : List.of("log0", "vol0")) {
      var input =
          new SetVolumeWorkflow.Input(
              volume, null, null, null, null, null, null, null, null, false);
      assertThat(set(input).changes()).containsExactly(new Change("share", "yes", "no"));
      for (String server : List.of("c0", "s0", "a0"))
        assertThat(group.servers.recordAt(server, volume).orElseThrow().allowsSharing()).isFalse();
      assertThat(set(input).changes()).isEmpty();
    }
  }

  @Test
  void anUnchangedSettingSucceedsAndChangesNothing() throws Exception {
    assertThat(set(proxies("p0"))).isEqualTo(new SetVolumeWorkflow.Result("log0", 1, List.of()));
    assertThat(group.servers.journal())
        .noneMatch(call -> call.endsWith(" StartOperation") || call.endsWith(" WriteVolumeRecord"));
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void anImpossibleRequestIsRefusedBeforeAnyServerIsNotified() throws Exception {
    ErrorInfo unknown = group.expectError(proxies("p9"));
    assertThat(unknown.code()).isEqualTo(ErrorCode.UNKNOWN_SERVER);
    assertThat(unknown.found()).isEqualTo("p0");
    assertThat(group.expectError(proxies("a0")).code()).isEqualTo(ErrorCode.UNKNOWN_SERVER);
    ErrorInfo plain =
        group.expectError(
            new SetVolumeWorkflow.Input(
                "vol0", null, LogReleasePolicy.ARCHIVE, null, null, null, null, null, null, null));
    assertThat(plain.code()).isEqualTo(ErrorCode.NEEDS_LOG);
    assertThat(group.servers.versionAt("c0", "log0")).isEqualTo(1);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule M3: the catalog is then ahead of the storage, which is harmless. */
  @Test
  void aChangeThatTheStorageRefusesIsCompletedByTheNextRun() throws Exception {
    group.servers.refuse(
        (server, command) -> server.equals("s0") && command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "another state"));
    SetVolumeWorkflow.Input faster = limits("1MiB/s", null);
    assertThat(group.expectError(faster).code()).isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(group.servers.versionAt("c0", "log0")).isEqualTo(2);
    assertThat(group.servers.versionAt("s0", "log0")).isEqualTo(1);
    group.servers.clearCallHooks();
    assertThat(set(faster)).isEqualTo(new SetVolumeWorkflow.Result("log0", 2, List.of()));
    assertThat(group.servers.versionAt("s0", "log0")).isEqualTo(2);
  }
}
