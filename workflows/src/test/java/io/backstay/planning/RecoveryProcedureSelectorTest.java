package io.backstay.planning;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.workflow.recovery.ProcedureKind;
import io.backstay.workflow.recovery.RecoveryAction;
import io.backstay.workflow.recovery.RecoveryProcedures;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class RecoveryProcedureSelectorTest {
  private static List<RecoveryAction> stepsOf(ProcedureKind procedure) {
    List<RecoveryAction> steps = new ArrayList<>();
    new RecoveryProcedures(steps::add).run(procedure);
    return steps;
  }

  /** Otherwise, a recovery would fail although its diagnosis has found a remedy. */
  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"NONE", "FAIL"})
  void theChosenProcedureAlwaysHasTheNeededStep(RecoveryAction action) {
    for (VolumeCopy.Kind copy : VolumeCopy.Kind.values())
      for (CopyCondition condition : CopyCondition.values())
        for (RemedyKind kind : RemedyKind.values())
          for (int flags = 0; flags < 4; flags++) {
            var choice =
                new RecoveryProcedureSelector(
                    copy, condition, kind, (flags & 1) != 0, (flags & 2) != 0);
            assertThat(stepsOf(choice.forAction(action))).as("%s", choice).contains(action);
          }
  }

  @ParameterizedTest
  @CsvSource({
    "LOG, DAMAGED, HASH_BACKUP, false, HASH_BACKUP, LOG_OVERFLOW",
    "LOG, LOST, ADOPT, false, ADD_VOLUME, STORAGE_DATA_LOST",
    "ARCHIVE, DAMAGED, HASH_BACKUP, true, HASH_BACKUP, PROXY_DATA_LOST",
    "ARCHIVE, LOST, REPLICATE, false, REPLICATE, REPLICA_DATA_LOST",
    "ARCHIVE, LOST, REPLICATE, true, REPLICATE, PRIMARY_DATA_LOST",
    "ARCHIVE, LOST, FULL_BACKUP, true, ADD_VOLUME, ALL_ARCHIVES_LOST"
  })
  void eachFailureHasItsOwnProcedure(
      VolumeCopy.Kind copy,
      CopyCondition condition,
      RemedyKind kind,
      boolean isPrimary,
      RecoveryAction action,
      ProcedureKind expected) {
    assertThat(
            new RecoveryProcedureSelector(copy, condition, kind, isPrimary, false)
                .forAction(action))
        .isEqualTo(expected);
  }
}
