package io.backstay.client.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.recovery.HealWorkflow;
import java.util.List;
import org.junit.jupiter.api.Test;

class CopiesToHealSelectorTest {
  private static final HealWorkflow.Input PRIMARY = new HealWorkflow.Input("vol0", null, null);

  @Test
  void eachCopyWithKnownDamageIsHealedOnce() {
    List<Problem> problems =
        List.of(healable("vol0", "a1"), healable("vol0", "a1"), healable("other", "a0"));
    assertThat(CopiesToHealSelector.selectCopiesToHeal(volumeOn("a0", "a1"), problems))
        .containsExactly(new HealWorkflow.Input("vol0", "a1", null));
  }

  @Test
  void withoutFindingsThePrimaryCopyIsSearched() {
    assertThat(CopiesToHealSelector.selectCopiesToHeal(volumeOn("a0", "a1"), List.of()))
        .containsExactly(PRIMARY);
  }

  @Test
  void noSearchDelaysTheReplacementOfAnUnreachableCopy() {
    assertThat(
            CopiesToHealSelector.selectCopiesToHeal(
                volumeOn("a0", "a1"), List.of(problem(Problem.Kind.ARCHIVE_UNREACHABLE))))
        .isEmpty();
  }

  @Test
  void aSingleCopyIsSelectedOnlyIfItIsDamaged() {
    assertThat(CopiesToHealSelector.selectCopiesToHeal(volumeOn("a0"), List.of())).isEmpty();
    assertThat(
            CopiesToHealSelector.selectCopiesToHeal(
                volumeOn("a0"), List.of(problem(Problem.Kind.ARCHIVE_DAMAGED))))
        .containsExactly(PRIMARY);
  }

  private static Problem problem(Problem.Kind kind) {
    return new Problem(
        kind, Problem.Subject.volumeOnServer("vol0", "a0"), "evidence", Remedy.manual("check a0"));
  }

  private static Problem healable(String volume, String archive) {
    return new Problem(
        Problem.Kind.ARCHIVE_DAMAGED,
        Problem.Subject.volumeOnServer(volume, archive),
        "evidence",
        Remedy.lossless(
            RemedyKind.REPLICATE,
            new RemedyStep.StartWorkflow(new HealWorkflow.Input(volume, archive, null))));
  }

  private static VolumeRecord volumeOn(String... archives) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device("/dev/x")
        .storage("s0")
        .archives(List.of(archives))
        .primary("a0")
        .build();
  }
}
