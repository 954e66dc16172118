package io.backstay.planning;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Point;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.ProcedureKind;
import io.backstay.workflow.recovery.RecoveryAction;
import io.backstay.workflow.recovery.RecoveryPlan;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** How a recovery handles damaged data (rule P19). */
class RecoveryStepSelectorTest {
  private static final Instant NOW = Instant.parse("2026-12-22T08:00:00Z");
  private static final Point POINT =
      new Point(0, NOW, Optional.empty(), true, 4096, 4096, Point.ConsistencyProof.UNCHANGED);

  private static RecoveryPlan next(List<String> archives) {
    return next(archives, ReportedProblem.Kind.DAMAGED);
  }

  private static RecoveryPlan next(List<String> archives, ReportedProblem.Kind kind) {
    var damage = Optional.of(new ReportedProblem(kind, "stored data on a0 is damaged"));
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(4096)
            .device("/dev/x")
            .storage("s0")
            .archives(archives)
            .primary("a0")
            .build();
    VolumeEvidence evidence =
        new VolumeEvidence(
            "c0",
            CopyCondition.HEALTHY,
            record,
            Map.of(
                "s0", says("READY", Optional.empty()),
                "a0", says("ARCHIVED", damage),
                "a1", says("ARCHIVED", Optional.empty())),
            Map.of(),
            NOW);
    return new RecoveryStepSelector(
            new Plan.Head(true), new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN), false)
        .plan();
  }

  private static Reply.Volumes says(String state, Optional<ReportedProblem> damage) {
    return new Reply.Volumes(
        List.of(
            new Reply.VolumeInfo(
                "vol0",
                VolumeKind.PLAIN,
                4096,
                state,
                1,
                1,
                List.of(),
                damage.stream().toList(),
                Optional.empty(),
                Optional.empty(),
                Optional.of(
                    RecordFixtures.archiveInfo(
                        Optional.of(POINT),
                        Optional.empty(),
                        Optional.empty(),
                        Optional.empty())))));
  }

  @Test
  void aDamagedArchiveIsHealedByAnother() {
    RecoveryPlan plan = next(List.of("a0", "a1"));
    assertThat(plan.procedure()).isEqualTo(ProcedureKind.DAMAGED_DATA);
    assertThat(plan.action()).isEqualTo(RecoveryAction.HEAL);
    assertThat(plan.cause().description()).isEqualTo("stored data on a0 is damaged");
    assertThat(plan.run()).isEqualTo(new HealWorkflow.Input("vol0", "a0", null));
  }

  @Test
  void aDamagedArchiveIsComparedWithTheSourceIfThereIsNoOther() {
    RecoveryPlan plan = next(List.of("a0"));
    assertThat(plan.procedure()).isEqualTo(ProcedureKind.DAMAGED_DATA);
    assertThat(plan.action()).isEqualTo(RecoveryAction.HASH_BACKUP);
  }

  /** Otherwise a recovery would report "protected again" while the diagnosis still finds damage. */
  @Test
  void damageThatNoOtherArchiveCouldHealNeedsAFullBackup() {
    RecoveryPlan plan = next(List.of("a0", "a1"), ReportedProblem.Kind.NOT_HEALED);
    assertThat(plan.procedure()).isEqualTo(ProcedureKind.DAMAGED_DATA);
    assertThat(plan.action()).isEqualTo(RecoveryAction.FULL_BACKUP);
  }

  @Test
  void anArchiveWithoutPointsHealsNothing() {
    assertThat(next(List.of("a0", "a2")).action()).isNotEqualTo(RecoveryAction.HEAL);
  }

  @Test
  void unreadableFilesDoNotCountAsSuccess() {
    assertThat(next(List.of("a0"), ReportedProblem.Kind.UNREADABLE).action())
        .isEqualTo(RecoveryAction.FAIL);
  }
}
