package io.backstay.model;

import static io.backstay.model.OperationKind.*;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ConcurrencyRulesTest {
  /** A replication may take days (rule R0a). */
  @Test
  void operationsThatOnlyReadPointsBlockNoBackup() {
    for (OperationKind reading : List.of(REPLICATE, RESTORE, VERIFY)) {
      assertThat(ConcurrencyRules.needsReservation(reading)).as("%s", reading).isFalse();
      for (OperationKind backup : List.of(FULL_BACKUP, HASH_BACKUP, SNAPSHOT))
        assertThat(ConcurrencyRules.canRunConcurrently(reading, backup))
            .as("%s, %s", reading, backup)
            .isTrue();
    }
    assertThat(ConcurrencyRules.needsReservation(RETAIN)).isFalse();
  }
}
