package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RestartBackoffTest {
  @Test
  void eachConsecutiveExitDoublesTheDelayUpToALimit() {
    RestartBackoff backoff = new RestartBackoff();
    List<Long> delays = new ArrayList<>();
    for (int i = 0; i < 8; i++) delays.add(backoff.recordExit(Duration.ofMillis(100)).toSeconds());
    assertThat(delays).as("rule K8").containsExactly(1L, 2L, 4L, 8L, 16L, 30L, 30L, 30L);
  }

  @Test
  void aPreviouslyHealthyProcessIsRestartedAfterASecond() {
    RestartBackoff backoff = new RestartBackoff();
    for (int i = 0; i < 5; i++) backoff.recordExit(Duration.ZERO);
    assertThat(backoff.recordExit(RestartBackoff.HEALTHY_UPTIME))
        .isEqualTo(RestartBackoff.INITIAL_DELAY);
  }
}
