package io.backstay.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.cli.command.CliContext;
import io.backstay.client.status.Diagnosis;
import io.backstay.client.status.PoolStatus;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.planning.GroupRecoveryPlanner;
import io.backstay.platform.Env;
import io.backstay.wire.PoolInfo;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Servers are restarted. Only a person can confirm that missing files are lost (rule P10). */
class ServerRestartRunnerTest {
  private static final PrintStream NOWHERE = new PrintStream(OutputStream.nullOutputStream());

  private static final RemedyStep UP = new RemedyStep.StartServers(List.of());

  private ServerRestartRunner repairs(boolean agreed) {
    CliContext cliContext =
        new CliContext(
            InputStream.nullInputStream(), NOWHERE, NOWHERE, Map.of("TERM", "dumb"), Env.system());
    return new ServerRestartRunner(cliContext, agreed);
  }

  private List<String> plan(boolean agreed, Diagnosis found) throws Exception {
    return repairs(agreed).plan(found).stream()
        .map(step -> step.command().replace("backstay ", ""))
        .toList();
  }

  private static Problem problem(String server, Remedy remedy) {
    return new Problem(
        Problem.Kind.ARCHIVE_UNREACHABLE,
        Problem.Subject.server(server),
        "its directory is empty",
        remedy);
  }

  private static Problem unreachable(String server, RemedyStep... steps) {
    return problem(server, Remedy.lossless(RemedyKind.RESTART, steps));
  }

  private static Problem lost(String server) {
    return problem(
        server, Remedy.lossless(RemedyKind.REPLACE, new RemedyStep.StartServers(List.of(server))));
  }

  private static Diagnosis found(Problem... problems) {
    return new Diagnosis(Instant.EPOCH, List.of(problems), List.of());
  }

  @Test
  void oneCommandRestartsAllServers() throws Exception {
    assertThat(plan(false, found(unreachable("a0", UP), unreachable("a1", UP))))
        .containsExactly("up");
  }

  @Test
  void missingFilesAreNotAbandonedWithoutAnOperator() throws Exception {
    Diagnosis lost = found(lost("a0"));
    assertThatThrownBy(() -> repairs(false).plan(lost))
        .isInstanceOfSatisfying(
            BackstayException.class,
            refused -> assertThat(refused.error().next()).contains("connect it", "--yes"));

    assertThat(plan(true, lost)).containsExactly("up --replace a0");
  }

  /** 'up' waits for all servers, so it would fail while one hangs or has no files. */
  @Test
  void theGroupIsStartedOnceAsTheLastStep() throws Exception {
    assertThat(
            plan(
                true,
                found(
                    lost("c0"),
                    unreachable("p0", UP),
                    lost("a0"),
                    unreachable("a1", new RemedyStep.Kick("v"), UP))))
        .containsExactly("kick v", "up --replace a0,c0");
  }

  @Test
  void transfersThatFailedWhileAServerWasUnreachableAreRetried() throws Exception {
    Problem late =
        new Problem(
            Problem.Kind.DIFFS_REJECTED,
            new Problem.Subject(
                Optional.of("v"), Optional.of("a0"), Optional.empty(), Optional.empty()),
            "connection refused",
            Remedy.lossless(RemedyKind.RESEND, new RemedyStep.Kick("v")));
    assertThat(plan(false, found(late))).isEmpty();
    assertThat(
            GroupRecoveryPlanner.plan(List.of(late, late, unreachable("a0", UP))).stalled().names())
        .containsExactly("v");
  }

  @Test
  void aDeadHostDoesNotBlockOtherRepairs() throws Exception {
    assertThat(plan(false, found(problem("a1", Remedy.manual("start h2")), unreachable("p0", UP))))
        .containsExactly("up");
  }

  @Test
  void anUnmountedDiskComesFirst() {
    Diagnosis found =
        found(unreachable("p0", UP), problem("a0", Remedy.manual("mount its disk", UP)));
    assertThatThrownBy(() -> repairs(true).plan(found))
        .hasMessageContaining("a manual step is required first");
  }

  /** Rule Q15: not even with --yes. */
  @ParameterizedTest
  @CsvSource({
    "UNAVAILABLE, MISSING, false",
    "UNAVAILABLE, INITIALIZED, false",
    "RESTORE_ONLY, MISSING, false",
    "DEGRADED, MISSING, false",
    "DEGRADED, FAILED, false",
    "DEGRADED, SUSPECT, false",
    "DEGRADED, INITIALIZED, true"
  })
  void aPoolIsOnlyEverAddedTo(PoolInfo.State state, PoolInfo.DiskState disk, boolean isAutomatic)
      throws Exception {
    PoolInfo.RepairProgress repair =
        new PoolInfo.RepairProgress(
            true,
            0,
            0,
            0,
            0,
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            0,
            List.of());
    List<PoolInfo.Disk> disks = List.of(new PoolInfo.Disk("/d", disk, 0, 0, 0, 0, ""));
    Problem problem =
        new PoolStatus("a0", new PoolInfo(ErasureScheme.DEFAULT, state, "", 0, disks, repair))
            .problems()
            .getFirst();

    assertThat(GroupRecoveryPlanner.safePoolRepair(problem).isPresent()).isEqualTo(isAutomatic);
    assertThat(plan(true, found(problem, unreachable("p0", UP)))).containsExactly("up");
  }

  @Test
  void aFillingDiskDoesNotBlockOtherRepairs() throws Exception {
    Problem full =
        new Problem(
            Problem.Kind.DISK_FILLING,
            Problem.Subject.server("a0"),
            "the disk will be full in 2 h",
            Remedy.manual("make room on the disk of a0"));
    assertThat(plan(false, found(full, unreachable("p0", UP)))).containsExactly("up");
  }
}
