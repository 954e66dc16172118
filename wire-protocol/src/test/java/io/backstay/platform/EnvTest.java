package io.backstay.platform;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class EnvTest {
  @Test
  void aTaskThatThrowsCountsAsEnded() throws InterruptedException {
    Runnable failing =
        () -> {
          throw new IllegalStateException("expected by the test");
        };
    WakeSignal ended = Env.system().startVirtualThreads("test", List.of(failing, () -> {}));
    assertThat(ended.await(Duration.ofMinutes(1))).isTrue();
  }
}
