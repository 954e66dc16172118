package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.BackstayException;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.storage.StorageVolumeMetadata;
import java.util.List;
import org.junit.jupiter.api.Test;

class StateTransitionTableTest {
  @Test
  void everyTransitionOfTheTablesIsAdmittedAndEverythingElseIsRefusedByName()
      throws BackstayException {
    visit(StorageVolumeMetadata.PLAIN, StorageVolumeMetadata.State.values());
    visit(StorageVolumeMetadata.LOGGED, StorageVolumeMetadata.State.values());
    visit(ArchiveVolumeMetadata.TABLE, ArchiveVolumeMetadata.State.values());
  }

  private static <S extends Enum<S>> void visit(StateTransitionTable<S> table, S[] states)
      throws BackstayException {
    for (S state : states) {
      for (OperationKind kind : OperationKind.values()) {
        if (table.findTransition(state, kind).isPresent()) {
          assertThat(table.requireAllowedTransition("v", state, kind, List.of()).from())
              .isEqualTo(state);
        } else {
          assertThatThrownBy(() -> table.requireAllowedTransition("v", state, kind, List.of()))
              .isInstanceOf(BackstayException.class)
              .hasMessageContaining(state.name());
        }
      }
    }
  }

  @Test
  void aRunningOperationExcludesOthersAccordingToTheTableOfRuleK2() {
    for (OperationKind running : OperationKind.values()) {
      for (StateTransitionTable.Transition<ArchiveVolumeMetadata.State> transition :
          ArchiveVolumeMetadata.TABLE.transitions()) {
        if (ConcurrencyRules.canRunConcurrently(transition.operation(), running)) continue;
        boolean waits = List.of(transition.operation(), running).contains(OperationKind.RETAIN);
        ErrorCode code = waits ? ErrorCode.BUSY : ErrorCode.WRONG_STATE;
        assertThatThrownBy(() ->
                ArchiveVolumeMetadata.TABLE.requireAllowedTransition(
                    "v", transition.from(), transition.operation(), List.of(running)))
            .isInstanceOfSatisfying(
                BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(code))
            .hasMessageContaining(running.externalName());
      }
    }
  }

  @Test
  void exclusionIsSymmetricAndEveryReservingOperationExcludesItself() {
    for (OperationKind kind : OperationKind.values()) {
      for (OperationKind other : OperationKind.values()) {
        assertThat(ConcurrencyRules.canRunConcurrently(kind, other))
            .isEqualTo(ConcurrencyRules.canRunConcurrently(other, kind));
      }
      if (ConcurrencyRules.needsReservation(kind))
        assertThat(ConcurrencyRules.canRunConcurrently(kind, kind)).isFalse();
    }
  }
}
