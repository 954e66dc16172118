package io.backstay.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.RunHandle;
import io.backstay.fake.SchemaValidator;
import io.backstay.platform.Env;
import io.backstay.policy.ChosenPoint;
import io.backstay.wire.Cbor;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.MergeWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.UndeleteWorkflow;
import io.backstay.workflow.volume.VolumeLogSettings.Change;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The output of commands after their run has finished, for scripts and for people. */
class RunResultOutputTest {
  private static final Instant T0 = Instant.parse("2026-11-21T08:00:00Z");

  private static final String SHOWN = UnitFormat.time(T0);

  static Arguments[] results() {
    return new Arguments[] {
      Arguments.of(
          "snapshot-take",
          new SnapshotWorkflow.Result("log0", 9, T0, "before-upgrade", true, "a0"),
          "log0: gid 9, " + SHOWN + ", before-upgrade, restorable at a0"),
      Arguments.of(
          "snapshot-take",
          new SnapshotWorkflow.Result("log0", 9, T0, null, false, null),
          "log0: gid 9, " + SHOWN + ", on its way to the archive"),
      Arguments.of(
          "volume-set",
          new SetVolumeWorkflow.Result(
              "log0",
              2,
              List.of(
                  new Change("compression", "snappy", "zstd:3"),
                  new Change("log-rate-limit", "100.0 MiB/s", "none"))),
          "log0: compression zstd:3, was snappy\nlog0: log-rate-limit none, was 100.0 MiB/s"),
      Arguments.of(
          "volume-set",
          new SetVolumeWorkflow.Result("log0", 2, List.of()),
          "log0: nothing changed; the volume already has these settings"),
      Arguments.of(
          "apply",
          new ApplyWorkflow.Result("log0", 7, "a0", 5, 4, 1 << 20, 1.5),
          "log0: gid 7 is now the oldest point on a0; 5 diffs applied, 4 points destroyed, 1.0 MiB"
              + " freed, 1.5 s"),
      Arguments.of(
          "volume-delete",
          new DeleteVolumeWorkflow.Result("log0", 32, 1 << 20, null, null),
          "log0: volume deleted, 32 points destroyed, 1.0 MiB freed"),
      Arguments.of(
          "volume-delete",
          new DeleteVolumeWorkflow.Result("log0", 32, 1 << 20, "/srv/x", T0),
          "log0: volume deleted, 32 points deleted, recoverable until "
              + SHOWN
              + "; to recover them: backstay volume undelete log0; the volume's data is in /srv/x"),
      Arguments.of(
          "volume-undelete",
          new UndeleteWorkflow.Result("log0", List.of("a0", "a1"), "s0", null),
          "log0: points recovered on a0, a1; s0 has recovered the volume's data; to check for remaining problems:"
              + " backstay doctor log0"),
      Arguments.of(
          "merge",
          new MergeWorkflow.Result("log0", 3, 9, "a0", 6, 1, 2 << 20, 1 << 20, 5, 1.5),
          "log0: merged 6 diffs (gid 3 to 9) on a0 into 1 (1.0 MiB, previously 2.0 MiB); 5 points"
              + " destroyed, 1.5 s"),
      Arguments.of(
          "restore",
          restored(1.25, ChosenPoint.StillValidReason.NOTHING_WRITTEN),
          "log0 at gid 9 ("
              + SHOWN
              + ", 1.250 s before the requested time, with no writes in between)"
              + " was restored to n0:/x: 2.0 MiB, 1.0 MiB written, 1.5 s"),
      Arguments.of(
          "restore",
          restored(null, null),
          "log0 at gid 9 (" + SHOWN + ") was restored to n0:/x: 2.0 MiB, 1.0 MiB written, 1.5 s")
    };
  }

  private static RestoreWorkflow.Result restored(
      Double gap, ChosenPoint.StillValidReason evidence) {
    return new RestoreWorkflow.Result(
        "log0", 9, "n0:/x", 1 << 20, 2 << 20, 1.5, null, T0, gap, evidence, "a0", null, null);
  }

  @ParameterizedTest
  @MethodSource("results")
  void aResultMatchesItsSchemaAndHasAShortSummary(String schema, Object result, String text) {
    JsonNode answer = Cbor.jsonMapper().valueToTree(new CompletedRun<>("id", "run", result));
    assertThat(SchemaValidator.of(schema).violations(answer)).isEmpty();
    assertThat(ResultFormatter.format(result)).hasValue(text);
  }

  @Test
  void fieldsAreShownAsTextWithoutSignatures() throws Exception {
    JsonNode input =
        Cbor.jsonMapper()
            .readTree(
                """
                {"volume":"vol0","archives":["a0","a1"],"label":null,"grant":"AAAA",\
                "with":{"to":"a1"}}\
                """);
    assertThat(RunFormatter.formatFields(input))
        .isEqualTo("volume vol0, archives a0 a1, with (to a1)");
  }

  @Test
  void aCancelledRestoreNamesWhatItLeavesBehind() {
    assertThat(RunHandle.describeDataLeftByCancel("restore/log0/srv/x.img"))
        .contains(" /srv/x.img.partial", "repeat the command");
    assertThat(RunHandle.describeDataLeftByCancel("restore/log0/n1:/x")).contains(" n1:/x.partial");
    assertThat(RunHandle.describeDataLeftByCancel("full-backup/log0"))
        .startsWith("the data copied so far");
  }

  @ParameterizedTest
  @EnumSource(OutputFormat.class)
  void anUnprovenComparisonAndAnIncompleteDrainExitWith3InEveryFormat(OutputFormat format) {
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream());
    CliContext cliContext =
        new CliContext(InputStream.nullInputStream(), nowhere, nowhere, Map.of(), Env.system());
    cliContext.setFormat(format);

    assertThat(
            Stream.of(
                    new VerifySourceWorkflow.Result("v", 1, "a0", true, 1, 1, T0, null),
                    new VerifySourceWorkflow.Result(
                        "v", 1, "a0", false, 1, 1, T0, "it was written to"),
                    new DrainWorkflow.Result("a0", List.of("v"), List.of(), Map.of()),
                    new DrainWorkflow.Result("a0", List.of(), List.of(), Map.of("v", "a1 is full")))
                .map(result ->
                    new RunPrinter(cliContext).print(new CompletedRun<>("id", "run", result))))
        .containsExactly(0, 3, 0, 3);
  }
}
