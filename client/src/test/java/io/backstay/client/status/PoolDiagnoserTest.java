package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.ErasureScheme;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.PoolInfo.DiskState;
import io.backstay.wire.PoolInfo.State;
import io.backstay.workflow.backup.FullBackupWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The findings about a pool of disks (rules Q15, Q16 and Q17). */
class PoolDiagnoserTest {
  private static final String DIFF = "volumes/vol0/diffs/20261121030000-M--10-11.wdiff";
  private static final VolumeRecord VOL0 = volume("a0", "a1");

  /** One letter for each disk: the first letter of its state. */
  private static PoolStatus pool(
      State state, String disks, int tolerance, long queued, String... lost) {
    List<PoolInfo.Disk> all = new ArrayList<>();
    for (char letter : disks.toCharArray())
      for (DiskState diskState : DiskState.values())
        if (diskState.name().charAt(0) == letter)
          all.add(new PoolInfo.Disk("/d" + all.size(), diskState, 1, 1, 2, 0, ""));
    PoolInfo.RepairProgress repair =
        new PoolInfo.RepairProgress(
            true,
            queued,
            queued << 20,
            disks.contains("M") ? 1 : 0,
            0,
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.of(125L),
            lost.length,
            List.of(lost));
    return new PoolStatus(
        "a0", new PoolInfo(ErasureScheme.DEFAULT, state, "why", tolerance, all, repair));
  }

  private static PoolDiagnoser problems(PoolStatus pool) {
    return new PoolDiagnoser(List.of(pool), UnaryOperator.identity());
  }

  private static VolumeRecord volume(String... archives) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device("/dev/v")
        .storage("s0")
        .archives(List.of(archives))
        .primary(archives[0])
        .build();
  }

  /** Such as "CRITICAL pool-restore-only: by hand, disk fail a0 /d4". */
  private static String summarise(List<Problem> problems) {
    return problems.stream()
        .map(problem ->
            "%s %s: %s%s"
                .formatted(
                    HealthReport.level(problem),
                    problem.kind().externalName(),
                    problem.remedy().manualTask().isPresent() ? "by hand, " : "",
                    problem.remedy().command().replace("backstay ", ""))
                .strip())
        .collect(Collectors.joining("; "));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          HEALTHY      | HHHHHH  | 0 | ''
          HEALTHY      | HHHHHHD | 9 | ''
          HEALTHY      | HHHHHHF | 0 | ''
          HEALTHY      | HHHHHS  | 0 | WARNING pool-disk-suspect: by hand, disk drain a0 /d5
          DEGRADED     | HHHHHM  | 0 | WARNING pool-disk-missing: by hand, disk fail a0 /d5
          DEGRADED     | HHHHHHM | 0 | WARNING pool-disk-missing: by hand, disk fail a0 /d6; WARNING pool-rebuilding: repair start --pool a0
          DEGRADED     | HHHHHF  | 0 | WARNING pool-disk-failed: by hand, disk init a0 /d5 && disk add a0 /d5
          DEGRADED     | HHHHHI  | 0 | WARNING pool-disk-unused: disk add a0 /d5
          DEGRADED     | HHHHHR  | 9 | WARNING pool-rebuilding: repair start --pool a0
          DEGRADED     | HHHHHRF | 9 | WARNING pool-rebuilding: repair start --pool a0
          RESTORE_ONLY | HHHHMM  | 0 | CRITICAL pool-restore-only: by hand, disk fail a0 /d4
          RESTORE_ONLY | HHHHMMI | 0 | CRITICAL pool-restore-only: by hand, disk fail a0 /d4; WARNING pool-disk-unused: disk add a0 /d6
          UNAVAILABLE  | HHSMMMI | 9 | CRITICAL pool-unavailable: by hand,
          """)
  void eachStateHasItsFindingsAndCommands(State state, String disks, long queued, String expected) {
    assertThat(summarise(problems(pool(state, disks, 1, queued)).refine(List.of(), List.of(VOL0))))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          HEALTHY      | HHHHHHH | 2  | healthy, 7 of 7 disks in use, 2 more may fail
          DEGRADED     | HHHHHF  | 1  | degraded, 5 of 6 disks in use, 1 more may fail
          RESTORE_ONLY | HHHHMM  | 0  | restore only, 4 of 6 disks in use, no more may fail
          UNAVAILABLE  | HHHMMM  | -1 | unavailable, 3 of 6 disks in use
          """)
  void statusHasOneLineForAPool(State state, String disks, int tolerance, String expected) {
    assertThat(pool(state, disks, tolerance, 0).summary())
        .isEqualTo("pool of a0: 4+2, " + expected);
  }

  @Test
  void aRepairThatKeepsFailingIsNotPromisedToFinish() {
    PoolInfo info = pool(State.DEGRADED, "HHHHHR", 1, 9).info().withFailures(List.of("no room"));
    assertThat(new PoolStatus("a0", info).problems())
        .singleElement()
        .satisfies(problem -> {
          assertThat(problem.kind()).isEqualTo(Problem.Kind.POOL_REPAIR_FAILING);
          assertThat(problem.evidence()).containsExactly("no room");
        });
  }

  @Test
  void aSingleLineNeverSuggestsGivingUpADisk() {
    assertThat(pool(State.DEGRADED, "HHHHHM", 1, 0).problems().getFirst().summary())
        .contains("/d5 is missing")
        .endsWith("see: backstay doctor");
  }

  @Test
  void aRebuildShowsItsRemainingTime() {
    assertThat(pool(State.DEGRADED, "HHHHHR", 1, 9).problems().getFirst().evidence())
        .containsExactly("a0 is rebuilding shards: 9 files (9.0 MiB) to go, about 2 min 5 s left");
  }

  private static Problem at(Kind kind, String server, RemedyStep step) {
    return new Problem(
        kind,
        Subject.volumeOnServer("vol0", server),
        "found",
        Remedy.lossless(RemedyKind.RESTART, step));
  }

  @Test
  void anOutageReplacesItsSymptomsButNoOtherFindings() {
    RemedyStep kick = new RemedyStep.Kick("vol0");
    List<Problem> found =
        problems(pool(State.UNAVAILABLE, "HHHMMM", -1, 0, DIFF))
            .refine(
                VOL0,
                List.of(
                    at(Kind.ARCHIVE_UNREACHABLE, "a0", kick),
                    at(Kind.DIFFS_REJECTED, "a0", kick),
                    at(Kind.DIFFS_REJECTED, "a1", kick)));
    assertThat(found)
        .extracting(Problem::id)
        .containsExactly("pool-unavailable/vol0/a0", "diffs-rejected/vol0/a1");
    assertThat(found.getFirst().isDueToUnreachableServer())
        .as("doctor shows it only once")
        .isTrue();
  }

  @Test
  void aVolumeOnAnotherArchiveIsNotAffected() {
    assertThat(
            problems(pool(State.RESTORE_ONLY, "HHHHMM", 0, 0, DIFF))
                .refine(volume("a1"), List.of()))
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          HHHHHH | a0 a1 | repair start vol0 --archive a0
          HHHHHH | a0    | by hand, backup full vol0
          HHHHHM | a0 a1 | by hand,
          """)
  void lostFilesAreReportedWithTheirVolumeAndPoints(String disks, String archives, String remedy) {
    PoolDiagnoser problems = problems(pool(State.DEGRADED, disks, -1, 0, DIFF));
    VolumeRecord volume = volume(archives.split(" "));
    List<Problem> found = problems.refine(volume, List.of());
    assertThat(summarise(found)).isEqualTo("CRITICAL pool-files-lost: " + remedy);
    assertThat(found.getFirst().summary()).contains(DIFF, "the points after gid 10");
    assertThat(problems.refine(List.of(), List.of(volume)))
        .noneMatch(problem -> problem.kind() == Kind.POOL_FILES_LOST);
  }

  @Test
  void aLostBundleIsReportedWithItsFirstPoint() {
    PoolDiagnoser problems =
        problems(pool(State.DEGRADED, "HHHHHH", -1, 0, DIFF, "volumes/vol0/diffs/1-4-9-2.bundle"));
    assertThat(problems.refine(VOL0, List.of()).getFirst().summary())
        .contains("the points after gid 4");
  }

  @Test
  void damageThatTheArchiveAlsoReportsIsOneFinding() {
    Problem damaged =
        at(
            Kind.ARCHIVE_DAMAGED,
            "a0",
            new RemedyStep.StartWorkflow(new FullBackupWorkflow.Input("vol0", null, null)));
    List<Problem> found =
        problems(pool(State.DEGRADED, "HHHHHH", -1, 0, DIFF)).refine(VOL0, List.of(damaged));
    assertThat(summarise(found)).isEqualTo("CRITICAL pool-files-lost: backup full vol0");
    assertThat(found.getFirst().isFixedByVolumeRecovery())
        .as("a recovery of the volume handles it")
        .isTrue();
  }

  @Test
  void lostFilesOfNoCurrentVolumeAreReportedForTheArchive() {
    assertThat(
            problems(pool(State.DEGRADED, "HHHHHH", -1, 0, "volumes/old~1f/image-000001/000000"))
                .refine(List.of(), List.of(VOL0)))
        .extracting(Problem::id)
        .containsExactly("pool-files-lost/a0");
  }
}
