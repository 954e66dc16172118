package io.backstay.model;

import static io.backstay.model.OperationKind.*;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ExclusionTest {
  /** A replication may take days (rule R0a). */
  @Test
  void operationsThatOnlyReadPointsBlockNoBackup() {
    for (OperationKind reading : List.of(REPLICATE, RESTORE, VERIFY)) {
      assertThat(Exclusion.reserves(reading)).as("%s", reading).isFalse();
      for (OperationKind backup : List.of(FULL_BACKUP, HASH_BACKUP, SNAPSHOT))
        assertThat(Exclusion.mayRunBeside(reading, backup)).as("%s, %s", reading, backup).isTrue();
    }
    assertThat(Exclusion.reserves(RETAIN)).isFalse();
  }
}
