package io.backstay.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule V14. */
class VmVolumesTest {
  @Test
  void aVmIsSelectedWithItsFutureDisksAndNothingElse() {
    assertThat(List.of("web-vda", "web-sdab", "web-definition"))
        .allMatch(Names.selectorPattern("vm:web").asMatchPredicate());
    assertThat(List.of("web", "web-2-vda", "web-data", "website-vda"))
        .noneMatch(Names.selectorPattern("vm:web").asMatchPredicate());
    assertThat("web-2-vda").matches(Names.selectorPattern("vol0, vm:*"));
    assertThat(Names.unmatchedLiterals("vm:web,vm:wbe", List.of("web-vda")))
        .containsExactly("vm:wbe");
  }

  @Test
  void anyNameGivesValidVolumeNames() {
    for (String name : List.of("db.1", "\u00fc", "-", "x".repeat(200)))
      for (String prefix :
          VmVolumes.candidatePrefixes(name, "be1293b6-bb1d-4feb-912d-2115ec49db1e"))
        assertThat(
                VmVolumes.prefixOf(
                    Names.requireValidUnquarantined("volume", prefix + "-definition")))
            .isEqualTo(prefix);
  }

  @Test
  void aPermissionCoversOneVmAndOneServer() throws BackstayException {
    var access = new VmBackupReadPermission("g", "vm:web", Optional.of("s1"));
    access.requireAllowed("s1", "web-vdb", "s0");

    assertThatThrownBy(() -> access.requireAllowed("s0", "web-vdb", "s0"))
        .isInstanceOf(BackstayException.class);
    assertThatThrownBy(() -> access.requireAllowed("s1", "db-vda", "s0"))
        .isInstanceOf(BackstayException.class);
  }
}
