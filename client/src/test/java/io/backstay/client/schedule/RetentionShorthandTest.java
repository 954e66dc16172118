package io.backstay.client.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.RetentionPolicy;
import java.time.Duration;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RetentionShorthandTest {
  private static RetentionPolicy parse(String text) {
    return RetentionShorthand.parse(text, ZoneOffset.UTC);
  }

  @Test
  void fourteenDaysAndTwelveMonthsAreParsed() {
    RetentionPolicy policy = parse("14d,12m");
    assertThat(policy)
        .isEqualTo(new RetentionPolicy(0, Duration.ofDays(2), 0, 14, 0, 12, 0, ZoneOffset.UTC));
    assertThat(RetentionShorthand.describe(policy)).isEqualTo("14 days, 12 months");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "14", "d", "0d", "14d,", "14d,7d", "14 days", "2w3d", "-1d"})
  void anythingElseIsRefusedWithAnExample(String text) {
    assertThatThrownBy(() -> parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("48h,14d,8w,12m,3y");
  }
}
