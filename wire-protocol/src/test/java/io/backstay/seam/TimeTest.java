package io.backstay.seam;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class TimeTest {
  @Test
  void aTaskThatThrowsCountsAsEnded() throws InterruptedException {
    Runnable failing =
        () -> {
          throw new IllegalStateException("expected by the test");
        };
    Gate ended = Time.system().forkAll("test", List.of(failing, () -> {}));
    assertThat(ended.await(Duration.ofMinutes(1))).isTrue();
  }
}
