package io.backstay.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.Diagnosis;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.fake.SchemaValidator;
import io.backstay.wire.Cbor;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The text and JSON of a diagnosis (rule P8). */
class DiagnosisFormatterTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final DoctorReport DIAGNOSIS =
      new DoctorReport(
          NOW,
          List.of(
              new Finding(
                  "archive-unreachable/a0",
                  "archive-unreachable",
                  Optional.empty(),
                  Optional.of("a0"),
                  Optional.of(NOW),
                  List.of("a0 does not answer"),
                  "restart",
                  false,
                  Optional.of("mount its disk"),
                  Optional.of("backstay up"),
                  Optional.empty(),
                  List.of(new Finding.RejectedRemedy("replicate", "no other archive has it")),
                  List.of(
                      new Finding.ServerLossRemedy(
                          "vol0",
                          "replicate",
                          Optional.of("backstay replica promote vol0 a1"),
                          Optional.empty())))),
          List.of("which points a0 has"));

  @Test
  void textOutputShowsTheCommandAndTheAlternatives() {
    assertThat(DiagnosisFormatter.format(DIAGNOSIS).lines())
        .containsExactly(
            "1 finding",
            "",
            "a0: archive-unreachable since " + UnitFormat.time(NOW),
            "  found: a0 does not answer",
            "  not:   replicate: no other archive has it",
            "  first: mount its disk",
            "  next:  backstay up",
            "  if it is permanently lost:",
            "    vol0: backstay replica promote vol0 a1; loses: nothing",
            "",
            "could not check:",
            "  which points a0 has");
  }

  @Test
  void jsonOutputMatchesTheSchema() {
    JsonNode json = Cbor.jsonMapper().valueToTree(DIAGNOSIS);
    assertThat(SchemaValidator.of("doctor").violations(json)).isEmpty();
  }

  @Test
  void commandsTargetTheNamedGroup() {
    Problem problem =
        new Problem(
            Problem.Kind.ARCHIVE_UNREACHABLE,
            Problem.Subject.server("a0"),
            "a0 does not answer",
            Remedy.lossless(
                RemedyKind.RESTART,
                new RemedyStep.SignalProcess("KILL", 7),
                new RemedyStep.StartServers(List.of("a0", "a1"))));
    assertThat(
            Diagnosis.ofSingleProblem(Instant.EPOCH, problem)
                .toReport(Optional.of(Path.of("/srv/g")))
                .findings()
                .getFirst()
                .next())
        .contains("kill -KILL 7 && backstay --dir /srv/g up --replace a0,a1");
  }
}
