package io.backstay.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class BucketAddressTest {
  @ParameterizedTest
  @CsvSource({
    "s3://backups, ''",
    "s3://backups/, ''",
    "s3://backups/site1, site1/",
    "s3://backups/a/b.c/, a/b.c/"
  })
  void thePrefixIsEmptyOrEndsWithOneSlash(String url, String prefix) {
    assertThat(BucketAddress.withDefaultEndpoint(url).s3BucketName()).isEqualTo("backups");
    assertThat(BucketAddress.withDefaultEndpoint(url).prefix()).isEqualTo(prefix);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "s3://key:hunter2@backups",
        "https://hunter2.example.com/backups",
        "s3://backups/../hunter2",
        "hunter2"
      })
  void anInvalidAddressIsRefusedWithoutRepeatingIt(String url) {
    assertThatThrownBy(() -> BucketAddress.withDefaultEndpoint(url))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageNotContaining("hunter2");
  }

  @Test
  void settingsDoNotPrintTheirSecrets() {
    var credentials = new BucketCredentials("access", "hunter2", Optional.empty());
    var settings =
        new BucketSettings(
            "cloud",
            BucketAddress.withDefaultEndpoint("s3://backups"),
            Optional.of(credentials),
            Bytes.of(new byte[] {0x12, 0x34}),
            Duration.ZERO,
            List.of(),
            "00000001",
            Optional.empty(),
            false);
    assertThat(credentials + " " + settings).doesNotContain("access", "hunter2", "1234");
  }
}
