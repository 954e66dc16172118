package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WrittenRangeTrackerTest {
  /** Rule G8: a hole that was written since the cut says nothing about the data at the cut. */
  @Test
  void aRunOfUnwrittenRangesEndsAtTheFirstWriteOrUntrackedRange() {
    WrittenRangeTracker ranges = new WrittenRangeTracker();
    ranges.reset(1000L << 20);
    ranges.markWritten(70);
    ranges.markWritten(700);

    assertThat(ranges.nextWritten(0, 69)).isEqualTo(69);
    assertThat(ranges.nextWritten(70, 1000)).isEqualTo(70);
    assertThat(ranges.nextWritten(71, 1000)).isEqualTo(700);
    assertThat(ranges.nextWritten(701, 1000)).isEqualTo(1000);
    assertThat(ranges.nextWritten(701, 5000)).isEqualTo(1024);
  }
}
