package io.backstay.cli.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.policy.DurationFormatter;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnitFormatTest {
  @ParameterizedTest
  @CsvSource({"0,0 B", "1023,1023 B", "1024,1.0 KiB", "268435456,256.0 MiB", "1610612736,1.5 GiB"})
  void bytesAreShownInBinaryUnits(long bytes, String shown) {
    assertThat(UnitFormat.bytes(bytes)).isEqualTo(shown);
  }

  @Test
  void durationsAreShownInTheirTwoLargestUnits() {
    assertThat(DurationFormatter.format(Duration.ofSeconds(7))).isEqualTo("7 s");
    assertThat(DurationFormatter.format(Duration.ofSeconds(125))).isEqualTo("2 min 5 s");
    assertThat(DurationFormatter.format(Duration.ofMinutes(200))).isEqualTo("3 h 20 min");
    assertThat(DurationFormatter.format(Duration.ofHours(98))).isEqualTo("4 d 2 h");
  }
}
