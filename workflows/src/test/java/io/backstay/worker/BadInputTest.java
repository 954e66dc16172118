package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.workflow.RunType;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Invalid input leads to a clear failure, never to a run that hangs (rule F3). */
class BadInputTest {
  private static final TestGroup GROUP = TestGroup.start();

  @AfterAll
  static void close() {
    GROUP.close();
  }

  private static ErrorInfo refused(String type, String json) throws Exception {
    RunOutcome outcome = GROUP.await(GROUP.startRaw(type, "bad/" + type + json, json));
    return ((RunOutcome.Failed) outcome).error();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '~',
      value = {
        "FullBackup | {\"volume\":\"vol0\",\"mode\":\"FULL\"} | unknown field 'mode'",
        "FullBackup | {\"volume_name\":\"vol0\"} | unknown field 'volume_name'; the valid fields are archive,",
        "Restore | {\"volume\":\"vol0\",\"too\":\"/x\"} | unknown field 'too'; the valid fields are archive, at,",
        "FullBackup | {\"volume\":7} | field 'volume' must be text in quotes",
        "FullBackup | {\"rateLimit\":\"1MiB/s\"} | 'null' is not a valid volume name",
        "FullBackup | {\"volume\":\"vol0\",\"rateLimit\":\"fast\"} | 'fast' is not a valid rate limit",
        "FullBackup | {\"volume\": | the JSON ends unexpectedly",
        "FullBackup | {volume:vol0} | invalid JSON at line 1, column 2",
        "FullBackup | \"vol0\" | expected a single JSON object",
        "FullBackup | [] | expected a single JSON object",
        "Restore | {\"volume\":\"vol0\",\"to\":\"/x\",\"at\":7} | field 'at' must be a time such as",
        "Restore | {\"volume\":\"vol0\",\"to\":\"/x\",\"overwrite\":\"yes\"} | field 'overwrite' must be true or false",
        "SetVolume | {\"volume\":\"log0\",\"proxies\":\"p0\"} | field 'proxies' must be a list",
        "ForEachVolume | {\"volumes\":\"*\",\"run\":\"FullBackup\",\"with\":7} | field 'with' must be a JSON object",
        "FullBackup | null | none was provided",
        "Restore | {\"volume\":\"vol0\"} | no target was specified",
        "Restore | {\"volume\":\"vol0\",\"to\":\"/x\",\"gid\":\"7\"} | field 'gid' must be a whole number",
        "RestoreSource | {\"volume\":\"vol0\",\"gid\":1,\"label\":\"x\"} | specify only one of 'gid', 'at' and 'label'",
        "VerifyRestore | {\"volume\":\"vol0\",\"gid\":-1} | gid is negative",
        "AddVolume | {\"volume\":\"vol0\",\"kind\":\"round\",\"device\":\"/x\"} | field 'kind' must be plain or logged",
        "Restore | {\"volume\":\"vol0\",\"to\":\"/x\",\"grant\":\"x\"} | this is not a valid grant",
        "DeletePoint | {\"volume\":\"vol0\"} | 'gid' is missing",
        "Resize | {\"volume\":\"vol0\"} | no size was specified",
        "Resize | {\"volume\":\"vol0\",\"sizeBytes\":1000} | must be a multiple of 4096 (512",
        "Resize | {\"volume\":\"vol0\",\"sizeBytes\":-512} | must be a multiple of 4096 (512",
        "Resize | {\"volume\":\"vol0\",\"size\":\"20G\"} | unknown field 'size'",
        "Synchronize | {\"volume\":\"log0\"} | 'archive' is missing",
        "Drain | {\"to\":\"a1\"} | 'server' is missing",
        "ChangePrimary | {\"volume\":\"log0\"} | 'to' is missing",
        "SwitchTarget | {\"volume\":\"log0\"} | 'to' is missing",
        "ChangeStandby | {\"volume\":\"log0\"} | 'storage' is missing",
        "ChangeStandby | {\"volume\":\"log0\",\"storage\":\"s1\",\"device\":\"x\"} | not an absolute path",
        "Synchronize | {\"volume\":\"log0\",\"archive\":\"a1\",\"stop\":true,\"rateLimit\":\"1MiB/s\"} | 'rateLimit' cannot be combined with 'stop'",
        "SetVolume | {\"volume\":\"log0\"} | nothing to change: specify",
        "SetVolume | {\"volume\":\"log0\",\"compression\":\"zip\"} | 'zip' is not a compression type",
        "SetVolume | {\"volume\":\"log0\",\"rateLimit\":\"0\"} | '0' is not a valid rate limit",
        "SetVolume | {\"volume\":\"log0\",\"cutInterval\":\"0s\"} | must be a whole number of seconds from 1 to",
        "SetVolume | {\"volume\":\"log0\",\"proxies\":[]} | must be a list of distinct servers",
        "SetVolume | {\"volume\":\"log0\",\"proxies\":[\"p0\",\"p0\"]} | must be a list of distinct"
      })
  void invalidJsonInputFailsTheRun(String type, String json, String reason) throws Exception {
    ErrorInfo error = refused(type, json);
    assertThat(error.code()).isEqualTo(ErrorCode.BAD_INPUT);
    assertThat(error.message()).contains(reason);
    assertThat(error.next()).isNotEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "FullBackup",
    "Restore",
    "VerifyRestore",
    "AddVolume",
    "DeleteVolume",
    "DeletePoint",
    "Resize",
    "SetVolume"
  })
  void aMissingArgumentFailsTheRun(String type) throws Exception {
    ErrorInfo error = refused(type, null);
    assertThat(error.code()).isEqualTo(ErrorCode.BAD_INPUT);
    assertThat(error.message())
        .isEqualTo(type + " requires a JSON object as input, but none was provided");
  }

  @Test
  void anUnknownTypeFailsAndListsTheKnownTypes() throws Exception {
    ErrorInfo error = refused("FullBakcup", "{\"volume\":\"vol0\"}");
    assertThat(error.code()).isEqualTo(ErrorCode.UNKNOWN_WORKFLOW);
    assertThat(error.message()).isEqualTo("there is no workflow 'FullBakcup'");
    assertThat(error.found()).isEqualTo("there are " + String.join(", ", RunType.names()));
  }

  /** Temporal would otherwise end the run with an incomprehensible reason. */
  @Test
  void anInputOfAnyLengthEndsInAShortFailure() throws Exception {
    String json = "{\"volume\":\"%s\"}".formatted("v".repeat(1_500_000));
    RunOutcome outcome = GROUP.await(GROUP.startRaw("FullBackup", "bad/huge", json));
    ErrorInfo error = ((RunOutcome.Failed) outcome).error();
    assertThat(error.code()).isEqualTo(ErrorCode.BAD_INPUT);
    assertThat(error.message()).hasSizeLessThan(2000);
  }

  /** The web UI offers the run's signals, and sends them without input if the user enters none. */
  @Test
  void noSignalStopsARun() throws Exception {
    GROUP.servers.pauseOperations();
    StartResult run = GROUP.startRaw("FullBackup", "signals", "{\"volume\":\"vol0\"}");
    GROUP.until(() -> GROUP.status(run).operation() != null);
    for (String signal : List.of("alarm", "progress", "approve")) {
      GROUP.signal(run, signal);
      GROUP.signal(run, signal, 7);
      GROUP.signal(run, signal, Map.of("scheduled", "soon"));
      GROUP.signal(run, signal, Map.of());
    }
    assertThat(GROUP.status(run).operation()).isNotNull();
    GROUP.servers.resumeOperations();
    assertThat(GROUP.await(run)).isInstanceOf(RunOutcome.Completed.class);
  }

  /** Otherwise a schedule with a typo would succeed each night. */
  @Test
  void anUnknownVolumeFailsTheRunAfterTheOthersFinish() throws Exception {
    RunOutcome outcome =
        GROUP.await(
            GROUP.runs.start(new ForEachVolumeWorkflow.Input("vol0,vlo1", "FullBackup", null)));
    assertThat(((RunOutcome.Failed) outcome).error())
        .returns("1 of 2 failed", ErrorInfo::message)
        .returns("vlo1: there is no volume with this name", ErrorInfo::found);
  }

  /** In the same words as the command line (rule K2). */
  @Test
  void aMultiVolumeRunNamesTheRunThatBlocksIt() throws Exception {
    GROUP.servers.pauseOperations();
    StartResult manual = GROUP.runs.start(new FullBackupWorkflow.Input("vol0", "1MiB/s", null));
    GROUP.until(() -> GROUP.status(manual).operation() != null);
    RunOutcome outcome =
        GROUP.await(GROUP.runs.start(new ForEachVolumeWorkflow.Input("vol0", "FullBackup", null)));
    assertThat(((RunOutcome.Failed) outcome).error().found())
        .startsWith("vol0: full-backup/vol0 is running already. Next: wait for it");
    GROUP.servers.resumeOperations();
    GROUP.await(manual);
  }
}
