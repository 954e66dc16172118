package io.backstay.gateway.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.Pass;
import io.backstay.wire.Cbor;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class OtherVolumesTest {
  private final Pass pass =
      new Pass(
          "0".repeat(16),
          "bob",
          Pass.Use.LINK,
          "bob-*",
          Instant.EPOCH,
          Map.of(Pass.Right.SEE, Instant.EPOCH));

  @Test
  void aRunForAnArchiveIsHiddenEvenIfAVolumeHasTheSameName() {
    var runs = new VisibleRuns(pass, Set.of("bob-1"));

    assertThat(runs.covers("FullBackup", Optional.of("bob-1"))).isTrue();
    assertThat(runs.covers("ChangeDisk", Optional.of("bob-1"))).isFalse();
  }

  @Test
  void aFindingDoesNotNameTheVolumesOutsideAPass() {
    Map<String, Object> finding =
        Map.of("server", "a0", "evidence", List.of("bob-1 waits for payroll"));

    JsonNode shown =
        new OtherVolumes(pass, Set.of("bob-1", "payroll", "a0"))
            .hide(Cbor.json().valueToTree(List.of(finding)));

    assertThat(shown.at("/0/evidence/0").asText()).isEqualTo("bob-1 waits for (another volume)");
    assertThat(shown.at("/0/server").asText()).isEqualTo("a0");
  }
}
