package io.backstay.cli.terminal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SizeConverterTest {
  private final SizeConverter sizes = new SizeConverter();

  @ParameterizedTest
  @CsvSource({
    "1000, 1000",
    "10G, 10737418240",
    "10 GiB, 10737418240",
    "10gb, 10000000000",
    "1.5G, 1610612736",
    "0.5T, 549755813888",
    "2.0K, 2048",
    "1.5K, 1536"
  })
  void aSizeIsANumberWithAUnit(String text, long bytes) {
    assertThat(sizes.convert(text)).isEqualTo(bytes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"1.3G", "0.7T", "1.1GB", "33.33M"})
  void aFractionIsRoundedDownToWholeBlocks(String text) {
    assertThat(sizes.convert(text) % 4096).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "0", "0.0G", "-1", "1,5G", ".5G", "1.G", "1X", "9000000000T", "0.1"})
  void anythingElseIsRefused(String text) {
    assertThatThrownBy(() -> sizes.convert(text)).hasMessageContaining("is not a valid size");
  }
}
