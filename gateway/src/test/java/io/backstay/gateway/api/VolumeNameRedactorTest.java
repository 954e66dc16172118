package io.backstay.gateway.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.AccessToken;
import io.backstay.wire.Cbor;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class VolumeNameRedactorTest {
  private final AccessToken token =
      new AccessToken(
          "0".repeat(16),
          "bob",
          AccessToken.DeliveryMethod.LINK,
          "bob-*",
          Instant.EPOCH,
          Map.of(AccessToken.Right.SEE, Instant.EPOCH));

  @Test
  void aRunForAnArchiveIsHiddenEvenIfAVolumeHasTheSameName() {
    var runs = new RunAccessFilter(token, Set.of("bob-1"));

    assertThat(runs.covers("FullBackup", Optional.of("bob-1"))).isTrue();
    assertThat(runs.covers("ChangeDisk", Optional.of("bob-1"))).isFalse();
  }

  @Test
  void aFindingDoesNotNameTheVolumesOutsideAToken() {
    Map<String, Object> finding =
        Map.of("server", "a0", "evidence", List.of("bob-1 waits for payroll"));

    JsonNode shown =
        new VolumeNameRedactor(token, Set.of("bob-1", "payroll", "a0"))
            .redact(Cbor.jsonMapper().valueToTree(List.of(finding)));

    assertThat(shown.at("/0/evidence/0").asText()).isEqualTo("bob-1 waits for (another volume)");
    assertThat(shown.at("/0/server").asText()).isEqualTo("a0");
  }
}
