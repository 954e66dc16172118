package io.backstay.workflow.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.Bytes;
import io.backstay.model.Compression;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.MergeWorkflow;
import io.backstay.workflow.retention.RetainWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.volume.AddVolumePlan;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.failure.v1.Failure;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The input that users type (rules F3, K6). */
class RunInputTest {
  private static final String GRANT =
      GrantCodec.encode(
          new SignedContent(
              Bytes.of(new byte[] {1}), Bytes.of(new byte[] {2}), Bytes.of(new byte[] {3})));

  private static <T extends RunInput<?>> T read(String json, Class<T> type) throws IOException {
    return RunPayloads.read(json.getBytes(UTF_8), type);
  }

  @Test
  void theShortestInputNamesAVolume() throws IOException {
    assertThat(read("{\"volume\":\"vol0\"}", FullBackupWorkflow.Input.class))
        .isEqualTo(new FullBackupWorkflow.Input("vol0", null, null));
    assertThat(read("{\"volume\":\"vol0\"}", VerifyRestoreWorkflow.Input.class).workflowId())
        .isEqualTo("verify-restore/vol0");
    assertThat(
            read("{\"volume\":\"vol0\",\"gid\":3}", VerifyRestoreWorkflow.Input.class).workflowId())
        .isEqualTo("verify-restore/vol0/3");
  }

  @Test
  void everyFieldOfARestoreIsRead() throws IOException {
    String json =
        """
        {"volume":"vol0","at":"2026-11-21T08:00:00Z","maxGap":"15m","to":"n1:/data/x.img",
         "overwrite":true,"rateLimit":"100MiB/s","grant":"%s"}
        """
            .formatted(GRANT);
    RestoreWorkflow.Input input = read(json, RestoreWorkflow.Input.class);
    assertThat(input.at()).isEqualTo(Instant.parse("2026-11-21T08:00:00Z"));
    assertThat(input.overwrite()).isTrue();
    assertThat(input.workflowId()).isEqualTo("restore/vol0/n1:/data/x.img");
    assertThat(HostPath.parse("target", input.to()).host()).contains("n1");
    assertThat(GrantCodec.decode(input.grant())).isPresent();
  }

  /** The web UI shows the data of every payload of runs and activities. */
  @Test
  void theWebUiDoesNotShowTheGrant() {
    RetainWorkflow.Input input = new RetainWorkflow.Input("vol0", null, GRANT);
    Work work = new Work.Retain(GrantCodec.decode(GRANT));
    for (Object value : List.of(input, work)) {
      Payload payload = RunPayloads.converter().toPayload(value).orElseThrow();
      assertThat(payload.getData().toStringUtf8()).contains("{").doesNotContain("grant");
      assertThat(RunPayloads.converter().<Object>fromPayload(payload, typeOf(value), typeOf(value)))
          .isEqualTo(value);
    }
  }

  @SuppressWarnings("unchecked")
  private static Class<Object> typeOf(Object value) {
    return (Class<Object>) value.getClass();
  }

  @Test
  void anExpectedErrorHasNoStackTrace() {
    Failure failure =
        RunPayloads.converter()
            .exceptionToFailure(ApplicationFailures.of(ErrorInfo.of(ErrorCode.HELD, "it is held")));
    assertThat(failure.getMessage()).isEqualTo("it is held");
    assertThat(failure.getStackTrace()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"volume\":\"vol0\",\"rateLimt\":\"1MiB/s\"}", // unknown field
        "{\"volume\":5}", // wrong type
        "{\"volume\":[\"vol0\"]}",
        "{}", // missing
        "{\"volume\":null}",
        "{\"volume\":\"../x\"}",
        "{\"volume\":\"vol0\",\"rateLimit\":\"fast\"}",
        "{\"volume\":\"vol0\",\"rateLimit\":0}",
        "{\"volume\":\"vol0\"} trailing",
        "\"vol0\"",
        "{\"volume\":",
        ""
      })
  void anInvalidInputIsRefused(String json) {
    assertThatThrownBy(() -> read(json, FullBackupWorkflow.Input.class))
        .isInstanceOf(IOException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"volume\":\"vol0\",\"to\":\"relative\"}",
        "{\"volume\":\"vol0\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"gid\":\"7\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"gid\":7.5}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"gid\":-1}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"gid\":1,\"label\":\"a\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"overwrite\":\"yes\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"overwrite\":1}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"at\":1700000000}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"at\":\"yesterday\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"maxGap\":\"1h\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"at\":\"2026-11-21T08:00:00Z\",\"maxGap\":\"-1h\"}",
        "{\"volume\":\"vol0\",\"to\":\"/x\",\"grant\":\"zzz\"}"
      })
  void anInvalidRestoreIsRefused(String json) {
    assertThatThrownBy(() -> read(json, RestoreWorkflow.Input.class))
        .isInstanceOf(IOException.class);
  }

  @Test
  void aSnapshotIsAwaitedByDefault() throws IOException {
    SnapshotWorkflow.Input shortest = read("{\"volume\":\"log0\"}", SnapshotWorkflow.Input.class);
    assertThat(shortest).isEqualTo(new SnapshotWorkflow.Input("log0", null, true, null));
    assertThat(shortest.workflowId()).isEqualTo("snapshot/log0");
    String json = "{\"volume\":\"log0\",\"label\":\"l\",\"await\":false,\"request\":\"r1\"}";
    SnapshotWorkflow.Input longest = read(json, SnapshotWorkflow.Input.class);
    assertThat(longest).isEqualTo(new SnapshotWorkflow.Input("log0", "l", false, "r1"));
    assertThat(longest.workflowId()).isEqualTo("snapshot/log0/r1");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"volume\":\"log0\",\"label\":\" \"}",
        "{\"volume\":\"log0\",\"await\":\"no\"}",
        "{\"volume\":\"log0\",\"request\":\"a/b\"}"
      })
  void anInvalidSnapshotIsRefused(String json) {
    assertThatThrownBy(() -> read(json, SnapshotWorkflow.Input.class))
        .isInstanceOf(IOException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"volume\":\"log0\"}", // the new oldest point must be named, because older ones are
        // deleted
        "{\"volume\":\"log0\",\"gid\":1,\"label\":\"l\"}",
        "{\"volume\":\"log0\",\"gid\":1,\"maxGap\":\"1h\"}",
        "{\"volume\":\"log0\",\"gid\":1,\"archive\":\"a/0\"}",
        "{\"volume\":\"log0\",\"gid\":1,\"grant\":\"zzz\"}"
      })
  void anInvalidApplyIsRefused(String json) {
    assertThatThrownBy(() -> read(json, ApplyWorkflow.Input.class)).isInstanceOf(IOException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"volume\":\"log0\",\"fromGid\":1}",
        "{\"volume\":\"log0\",\"fromGid\":3,\"toGid\":3}",
        "{\"volume\":\"log0\",\"fromGid\":-1,\"toGid\":3}"
      })
  void anInvalidMergeIsRefused(String json) {
    assertThatThrownBy(() -> read(json, MergeWorkflow.Input.class)).isInstanceOf(IOException.class);
  }

  /** Rule K5: the value that an operator signs. */
  @Test
  void theTargetOfAMergeNamesBothEnds() {
    assertThat(new MergeWorkflow.Input("log0", 3L, 9L, null).grantTarget()).isEqualTo("3-9");
  }

  @Test
  void theReasonNamesTheFieldAndTheValidChoices() {
    assertThatThrownBy(() -> read("{\"volume\":\"v\",\"mode\":1}", FullBackupWorkflow.Input.class))
        .satisfies(e ->
            assertThat(RunPayloads.describeError(e))
                .isEqualTo(
                    "unknown field 'mode'; the valid fields are archive, rateLimit, volume"));
    assertThatThrownBy(() -> read("{\"volume\":\"v/w\"}", FullBackupWorkflow.Input.class))
        .satisfies(e ->
            assertThat(RunPayloads.describeError(e)).contains("'v/w' is not a valid volume name"));
    assertThatThrownBy(() -> read("{\"volume\":7}", FullBackupWorkflow.Input.class))
        .satisfies(e ->
            assertThat(RunPayloads.describeError(e)).startsWith("field 'volume' must be text"));
  }

  @Test
  void theHashLeavesOutTheGrantAndNothingElse() {
    RetainWorkflow.Input without = new RetainWorkflow.Input("vol0", null, null);
    assertThat(new RetainWorkflow.Input("vol0", null, GRANT).inputHash())
        .isEqualTo(without.inputHash());
    assertThat(new RetainWorkflow.Input("vol1", null, GRANT).inputHash())
        .isNotEqualTo(without.inputHash());
    assertThat(new VerifyRestoreWorkflow.Input("vol0", null).inputHash())
        .isNotEqualTo(without.inputHash())
        .isNotEqualTo(new VerifyRestoreWorkflow.Input("vol0", 0L).inputHash());
    assertThat(new FullBackupWorkflow.Input("vol0", "1MiB/s", null).inputHash())
        .isNotEqualTo(new FullBackupWorkflow.Input("vol0", null, null).inputHash());
  }

  /** Runs of older releases are compared by this hash. */
  @Test
  void theHashOfAnInputNeverChanges() {
    assertThat(new DeleteVolumeWorkflow.Input("vol0", null, null).inputHash())
        .isEqualTo("5a5c1ab3bfc446e76883f92cc1c2838933551519b5551f40b4861e35bacfd3ec");
  }

  @ParameterizedTest
  @CsvSource({
    "100MiB/s,104857600",
    "20MB/s,20000000",
    "1048576,1048576",
    "1g,1000000000",
    "5 KiB/s,5120"
  })
  void aRateCanBeWrittenInSeveralWays(String text, long bytes) {
    assertThat(RateParser.parse(text)).isEqualTo(bytes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "", "-5", "1.5MiB/s", "fast", "999999999999999T"})
  void anInvalidRateIsRefused(String text) {
    assertThatThrownBy(() -> RateParser.parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("is not a valid rate limit");
  }

  @Test
  void aDurationCanBeWrittenInSeveralWays() {
    Map.of("90s", 90, "15m", 900, "1h30m", 5400, "1d", 86400, "1d2h", 93600, "PT1H", 3600)
        .forEach(
            (text, s) -> assertThat(DurationParser.parse(text)).isEqualTo(Duration.ofSeconds(s)));
    assertThatThrownBy(() -> DurationParser.parse("soon"))
        .hasMessageContaining("is not a valid duration");
  }

  @Test
  void aPlaceMayNameItsHost() {
    assertThat(HostPath.parse("device", "/dev/vg/lv"))
        .isEqualTo(new HostPath(Optional.empty(), "/dev/vg/lv"));
    assertThat(HostPath.parse("device", "/a:/b").path()).isEqualTo("/a:/b");
    assertThatThrownBy(() -> HostPath.parse("device", "n0:relative"))
        .hasMessageContaining("[HOST:]/absolute/path");
  }

  @Test
  void anAddVolumeNeedsAValidKind() throws IOException {
    String json = "{\"volume\":\"vol0\",\"kind\":\"plain\",\"device\":\"n0:/dev/sdb\"}";
    assertThat(read(json, AddVolumeWorkflow.Input.class).kind()).isEqualTo(VolumeKind.PLAIN);
    assertThatThrownBy(() -> read(json.replace("plain", "round"), AddVolumeWorkflow.Input.class))
        .isInstanceOf(IOException.class);
    assertThatThrownBy(
            () -> read("{\"volume\":\"v\",\"device\":\"/x\"}", AddVolumeWorkflow.Input.class))
        .satisfies(e -> assertThat(RunPayloads.describeError(e)).contains("'kind' is missing"));
  }

  private static final String LOGGED = "{\"volume\":\"v\",\"kind\":\"logged\",\"sizeBytes\":4096";

  @Test
  void anAddVolumeSaysHowTheLogGetsToTheArchives() throws IOException {
    String json =
        LOGGED
            + """
            ,"archives":["a1","a0"],"proxies":["p1"],"releaseOn":"archive",
            "compression":"zstd:3","rateLimit":"1MiB/s","diffRateLimit":"2MiB/s",
            "cutInterval":"1m"}
            """;
    AddVolumePlan.Request request = read(json, AddVolumeWorkflow.Input.class).toRequest();
    assertThat(request.archives()).containsExactly("a1", "a0");
    assertThat(request.log().orElseThrow().cutSeconds()).contains(60);
    assertThat(request.log().orElseThrow().shipping())
        .isEqualTo(
            new ShippingSettings(
                List.of("p1"),
                LogReleasePolicy.ARCHIVE,
                Compression.parse("zstd:3"),
                1 << 20,
                2L << 20));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "\"releaseOn\":\"archvie\"", // otherwise it would silently use the default
        "\"compression\":\"zstd:99\"",
        "\"rateLimit\":\"fast\"",
        "\"cutInterval\":\"0s\"",
        "\"cutInterval\":\"1.5s\"",
        "\"archive\":\"a0\",\"archives\":[\"a0\"]",
        "\"archives\":[]",
        "\"archives\":[\"a0\",\"a0\"]",
        "\"proxies\":[\"../p\"]"
      })
  void invalidLogShippingSettingsAreRefused(String fields) {
    assertThatThrownBy(() -> read(LOGGED + "," + fields + "}", AddVolumeWorkflow.Input.class))
        .isInstanceOf(IOException.class);
  }

  @Test
  void aPlainVolumeHasNoLogToSend() {
    String plain = "{\"volume\":\"v\",\"kind\":\"plain\",\"device\":\"/x\",";
    assertThatThrownBy(() -> read(plain + "\"proxies\":[\"p0\"]}", AddVolumeWorkflow.Input.class))
        .satisfies(e ->
            assertThat(RunPayloads.describeError(e)).contains("a plain volume requires a device"));
  }
}
