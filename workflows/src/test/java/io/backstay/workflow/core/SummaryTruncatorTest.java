package io.backstay.workflow.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class SummaryTruncatorTest {
  @Test
  void aLongTextIsCutBetweenCharacters() {
    assertThat(SummaryTruncator.toSummaryLine("full backup of vol0"))
        .isEqualTo("full backup of vol0");
    for (int i = 0; i < 4; i++) {
      String cut =
          SummaryTruncator.toSummaryLine("x".repeat(i) + "\u00e9\u20ac\ud83d\ude00".repeat(100));
      assertThat(cut.getBytes(StandardCharsets.UTF_8)).hasSizeLessThanOrEqualTo(250);
      assertThat(cut).endsWith(" ...").doesNotContain("\ufffd");
    }
  }
}
