package io.backstay.client.recovery;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.recovery.HealWorkflow;
import java.util.List;
import java.util.Optional;

/** Chooses the copies of a volume that {@code repair start NAME} heals. */
public final class CopiesToHealSelector {
  private CopiesToHealSelector() {}

  /**
   * Selects the copies with known damage. If there are none, selects the primary copy, whose damage
   * may not have been reported yet; but not while an archive is unreachable, because a new copy is
   * then more urgent.
   */
  public static List<HealWorkflow.Input> selectCopiesToHeal(
      VolumeRecord record, List<Problem> problems) {
    String volume = record.volume();
    List<HealWorkflow.Input> known =
        problems.stream()
            .flatMap(problem -> problem.remedy().steps().stream())
            .<HealWorkflow.Input>mapMulti((step, heals) -> {
              if (step instanceof RemedyStep.StartWorkflow(HealWorkflow.Input heal))
                heals.accept(heal);
            })
            .filter(heal -> heal.volume().equals(volume))
            .distinct()
            .toList();
    if (!known.isEmpty()) return known;
    boolean lacksCopy =
        problems.stream()
            .filter(problem -> problem.kind() == Problem.Kind.ARCHIVE_UNREACHABLE)
            .flatMap(problem -> problem.subject().server().stream())
            .anyMatch(record.allArchives()::contains);
    // If the only copy is damaged, the run fails and explains the alternatives.
    boolean isDamaged =
        problems.stream()
            .filter(problem -> problem.kind() == Problem.Kind.ARCHIVE_DAMAGED)
            .anyMatch(problem -> problem.subject().volume().equals(Optional.of(volume)));
    return !lacksCopy && (record.allArchives().size() > 1 || isDamaged)
        ? List.of(new HealWorkflow.Input(volume, null, null))
        : List.of();
  }
}
