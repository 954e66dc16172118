package io.backstay.planning;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Copy;
import io.backstay.diagnosis.Way;
import io.backstay.workflow.recovery.Procedure;
import io.backstay.workflow.recovery.RecoveryAction;
import io.backstay.workflow.recovery.RecoveryProcedures;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ProcedureChoiceTest {
  private static List<RecoveryAction> stepsOf(Procedure procedure) {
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
    for (Copy.Kind copy : Copy.Kind.values())
      for (Condition condition : Condition.values())
        for (Way way : Way.values())
          for (int flags = 0; flags < 4; flags++) {
            var choice =
                new ProcedureChoice(copy, condition, way, (flags & 1) != 0, (flags & 2) != 0);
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
      Copy.Kind copy,
      Condition condition,
      Way way,
      boolean isPrimary,
      RecoveryAction action,
      Procedure expected) {
    assertThat(new ProcedureChoice(copy, condition, way, isPrimary, false).forAction(action))
        .isEqualTo(expected);
  }
}
