package io.backstay.client.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.CrashSeries.Cause;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Reply;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Repeated crashes as a finding (rule G6). */
class CrashLoopDiagnoserTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final List<ServerRecord> ELSEWHERE =
      List.of(
          new ServerRecord("a1", Role.ARCHIVE, "far", "far:1", ""),
          new ServerRecord("p1", Role.PROXY, "far", "far:2", ""),
          new ServerRecord("p2", Role.PROXY, "third", "third:1", ""));

  private final Map<String, Reply> answers = new HashMap<>();

  private static CrashSeries crashes(String server, int count, int minutesAgo, Cause cause) {
    Instant last = NOW.minusSeconds(60L * minutesAgo);
    return new CrashSeries(server, count, last.minusSeconds(60), last, cause, "DETAIL");
  }

  private CrashLoopDiagnoser loops(CrashSeries... here) {
    return new CrashLoopDiagnoser(
        name -> new GroupLayout(Path.of("/g")).logFile(name).toString(),
        List.of(here),
        ELSEWHERE,
        answers,
        NOW);
  }

  private void answer(
      String server, List<CrashSeries> crashes, CrashStatus.DelayedWork... delayed) {
    answers.put(
        server,
        new Reply.ServerInfo(
            server,
            Role.ARCHIVE,
            "n",
            "g",
            1,
            NOW,
            "test",
            NOW,
            Optional.empty(),
            Optional.empty(),
            List.of(),
            new CrashStatus(crashes, List.of(delayed), List.of(), 96 << 20),
            Optional.empty(),
            Optional.empty()));
  }

  private static Problem problem(Kind kind, String server, RemedyStep step) {
    return new Problem(
        kind, Problem.Subject.server(server), "seen", Remedy.lossless(RemedyKind.RESTART, step));
  }

  private static List<Problem> unreachable(String server) {
    return List.of(
        problem(Kind.ARCHIVE_UNREACHABLE, server, new RemedyStep.StartServers(List.of())));
  }

  @Test
  void threeCrashesAreOneCriticalFindingWhetherTheServerAnswersOrNot() {
    CrashLoopDiagnoser loops = loops(crashes("a0", 3, 1, Cause.OUT_OF_MEMORY));
    List<Problem> found = loops.refine(List.of());

    assertThat(loops.refine(unreachable("a0"))).isEqualTo(found).hasSize(1);
    assertThat(found.getFirst().id()).isEqualTo("server-crashing/a0");
    assertThat(found.getFirst().kind().isCritical()).isTrue();
    assertThat(found.getFirst().summary()).contains("a0 has crashed 3 times", "out of memory");
    assertThat(found.getFirst().remedy().manualTask().orElseThrow()).contains("BACKSTAY_HEAP");
  }

  @Test
  void fewOrOldCrashesAreNotAFinding() {
    assertThat(loops(crashes("a0", 2, 1, Cause.SIGNAL)).refine(List.of())).isEmpty();
    assertThat(loops(crashes("a0", 9, 16, Cause.SIGNAL)).refine(List.of())).isEmpty();
  }

  @Test
  void theFindingLastsWhileWorkIsDelayedAndSaysHowToCancelIt() {
    answer(
        "a0",
        List.of(),
        new CrashStatus.DelayedWork(
            new CrashStatus.ResumableWork("restore", "vol0", "restore/vol0/x"), 9, NOW),
        new CrashStatus.DelayedWork(
            new CrashStatus.ResumableWork("export", "vol0", "old"), 9, NOW));
    Problem found = loops(crashes("a0", 9, 60, Cause.SIGNAL)).refine(List.of()).getFirst();

    assertThat(found.remedy().manualTask().orElseThrow())
        .contains("backstay run cancel restore/vol0/x", "backstay export close vol0 old");
    assertThat(loops().refine(List.of())).as("without a supervisor").hasSize(1);
  }

  @Test
  void aServerOnAnotherHostReportsOnlyThatHostsCrashes() {
    answer("p2", List.of(crashes("a1", 3, 1, Cause.SIGNAL), crashes("a0", 3, 1, Cause.SIGNAL)));
    assertThat(loops().refine(unreachable("a1"))).isEqualTo(unreachable("a1"));

    answer("p1", List.of(crashes("a1", 3, 1, Cause.SIGNAL)));
    Problem found = loops().refine(unreachable("a1")).getFirst();
    assertThat(found.id()).isEqualTo("server-crashing/a1");
    assertThat(found.remedy().manualTask().orElseThrow())
        .contains("ssh far backstay server restart a1");
  }

  @Test
  void aServerThatCannotStartIsShownAsDownWithTheCauseUntilItAnswers() {
    CrashLoopDiagnoser loops = loops(crashes("a0", 5, 1, Cause.FAILED_START));

    assertThat(loops.refine(unreachable("a0")))
        .singleElement()
        .extracting(Problem::summary)
        .asString()
        .contains("failed to start: DETAIL", "backstay up");
    assertThat(loops.refine(List.of())).isEmpty();
  }

  @Test
  void aVolumeOfTheServerGetsTheFindingInsteadOfTheAdviceToKick() {
    var record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(4096)
            .device("/x")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    var late = List.of(problem(Kind.DIFFS_REJECTED, "a0", new RemedyStep.Kick("vol0")));

    assertThat(loops(crashes("a0", 3, 1, Cause.SIGNAL)).refine(record, late))
        .singleElement()
        .matches(problem ->
            problem.kind() == Kind.SERVER_CRASHING && problem.isDueToUnreachableServer());
    assertThat(loops(crashes("a7", 3, 1, Cause.SIGNAL)).refine(record, late)).isEqualTo(late);
  }
}
