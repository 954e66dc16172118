package io.backstay.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.client.status.HealthReport;
import io.backstay.client.status.HealthReport.Level;
import io.backstay.client.status.StatusReport;
import io.backstay.client.status.StatusReport.ProcessState;
import io.backstay.client.status.StatusReportBuilder;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.fake.SchemaValidator;
import io.backstay.wire.Cbor;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The output of {@code check} for monitoring systems. */
class CheckOutputTest {
  private static final HealthReport.AgeLimits USUAL =
      new HealthReport.AgeLimits(Optional.empty(), Optional.empty());
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");

  private static StatusReport report(List<Problem> problems, StatusReport.Volume... volumes) {
    return new StatusReportBuilder(NOW).volumes(volumes).serverProblems(problems).build();
  }

  private static Problem problem(Problem.Kind kind, String found) {
    return new Problem(
        kind,
        Problem.Subject.server("a0"),
        found,
        Remedy.lossless(RemedyKind.RESTART, new RemedyStep.StartServers(List.of())));
  }

  private static StatusReport.Volume volume(long ageSeconds) {
    StatusReport.Volume usual = StatusOutputTest.volume(ProcessState.UP);
    return new StatusReport.Volume(
        usual.name(),
        usual.kind(),
        usual.sizeBytes(),
        usual.state(),
        usual.nbdUri(),
        usual.attachment(),
        usual.clients(),
        usual.log(),
        usual.newestRestorable(),
        usual.upToDateAt(),
        Optional.of(ageSeconds),
        usual.unknownSince(),
        usual.proven(),
        usual.device(),
        usual.storage(),
        usual.archives(),
        usual.primary(),
        usual.proxies(),
        usual.standbys(),
        usual.hops(),
        usual.capture(),
        List.of());
  }

  private static HealthReport health(StatusReport report) {
    return HealthReport.of(report, List.of(), USUAL);
  }

  @Test
  void aHealthyGroupPrintsOneLine() {
    HealthReport health = health(report(List.of(), volume(3)));
    assertThat(health.level()).isEqualTo(Level.OK);
    assertThat(HealthCheckCommand.text(health))
        .isEqualTo("OK: all servers are responding, protected volumes: 1");
  }

  @Test
  void theWorstFindingComesFirstAndDeterminesTheResult() {
    HealthReport health =
        health(
            report(
                List.of(
                    problem(Problem.Kind.CERTIFICATE_EXPIRED, "its certificate ends in 10 days"),
                    problem(Problem.Kind.ARCHIVE_UNREACHABLE, "connection refused"),
                    problem(Problem.Kind.DISK_FILLING, "the disk is nearly full")),
                volume(3)));
    assertThat(health.level()).isEqualTo(Level.CRITICAL);
    assertThat(HealthCheckCommand.text(health).lines())
        .containsExactly(
            "CRITICAL: a0: connection refused; run: backstay up (and 2 more)",
            "WARNING: a0: its certificate ends in 10 days; run: backstay up",
            "WARNING: a0: the disk is nearly full; run: backstay up");
    assertThat(SchemaValidator.of("check").violations(Cbor.jsonMapper().valueToTree(health)))
        .isEmpty();
  }

  @Test
  void aVolumeWithNoRestorablePointIsCritical() {
    StatusReport.Volume never = StatusOutputTest.volume(ProcessState.UNKNOWN);
    assertThat(health(report(List.of(), never)).level()).isEqualTo(Level.WARNING);
    assertThat(health(report(List.of(), volume(3601))).findings())
        .containsExactly(
            new HealthReport.Finding(
                Level.CRITICAL,
                "vol0",
                "the newest restorable point is 1 h 0 min old; the limit is 1 h 0 min"));
  }

  @Test
  void explicitAgeLimitsApplyToEveryVolume() {
    HealthReport.AgeLimits ages =
        new HealthReport.AgeLimits(
            Optional.of(Duration.ofDays(1)), Optional.of(Duration.ofDays(2)));
    StatusReport report =
        report(List.of(problem(Problem.Kind.ARCHIVE_UNREACHABLE, "no answer")), volume(100_000));
    assertThat(HealthReport.of(report, List.of("vol0"), ages).level()).isEqualTo(Level.WARNING);
    assertThat(HealthReport.of(report, List.of("vol0"), ages).findings()).hasSize(1);
  }
}
