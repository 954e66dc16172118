package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunPayloads;
import io.temporal.api.common.v1.Payload;
import org.junit.jupiter.api.Test;

/** Rule N10. */
class PayloadCipherTest {
  private final PayloadCipher key = new PayloadCipher(PayloadCipher.deriveSecret(new byte[] {1}));
  private final Payload payload =
      RunPayloads.converter()
          .toPayload(new FullBackupWorkflow.Input("vol0", null, null))
          .orElseThrow();

  @Test
  void anEncryptedPayloadIsDecryptedWithTheSameKey() {
    Payload encrypted = key.encrypt(payload);
    assertThat(encrypted.toString()).contains("binary/encrypted").doesNotContain("vol0");
    assertThat(key.encrypt(payload)).isNotEqualTo(encrypted);
    assertThat(new PayloadCipher(PayloadCipher.deriveSecret(new byte[] {1})).decrypt(encrypted))
        .isEqualTo(payload);
  }

  @Test
  void aDifferentKeyIsRefusedByName() {
    PayloadCipher other = new PayloadCipher(PayloadCipher.deriveSecret(new byte[] {2}));
    assertThatThrownBy(() -> other.decrypt(key.encrypt(payload)))
        .hasMessageContaining("was encrypted with key " + key.keyId())
        .hasMessageContaining("this group's key is " + other.keyId());
  }

  @Test
  void modifiedDataIsRefused() {
    Payload encrypted = key.encrypt(payload);
    Payload cut = encrypted.toBuilder().setData(encrypted.getData().substring(0, 5)).build();
    assertThatThrownBy(() -> key.decrypt(cut)).hasMessageContaining("is damaged or");
  }

  @Test
  void anUnencryptedPayloadIsReadUnchanged() {
    assertThat(key.decrypt(payload)).isEqualTo(payload);
  }
}
