package io.backstay.host.kit;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Passphrases of recovery kits (rule U11). */
class PassphraseValidatorTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "aaaaaaaaaaaa",
        "123456789012",
        "passwordpassword",
        "P4$$w0rd2026!",
        "qwertyuiop12",
        "abcabcabcabcabc",
        "abcdefghijklmnop"
      })
  void anEasilyGuessedPassphraseIsRefused(String weak) {
    assertThat(PassphraseValidator.findWeakness(weak.toCharArray()))
        .get()
        .asString()
        .contains("guess");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"correct horse battery", "a long passphrase", "7tR#pq0zLw2x", "Ärger mit Öl 7"})
  void aStrongPassphraseIsAccepted(String good) {
    assertThat(PassphraseValidator.findWeakness(good.toCharArray())).isEmpty();
  }

  @Test
  void aShortPassphraseIsRefused() {
    assertThat(PassphraseValidator.findWeakness("x7#kQ2!".toCharArray()))
        .get()
        .asString()
        .contains("shorter");
  }
}
