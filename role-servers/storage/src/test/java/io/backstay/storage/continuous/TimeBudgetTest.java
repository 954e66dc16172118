package io.backstay.storage.continuous;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rule V23. */
class TimeBudgetTest {
  private final ManualEnv env = new ManualEnv(Instant.EPOCH, 1);
  private final TimeBudget budget = new TimeBudget(env, 0.1);

  @Test
  void workIsSpreadOutOnceTheSavedTimeIsUsedUp() {
    env.advance(Duration.ofDays(1));

    List<Long> waits =
        Stream.generate(() -> budget.spend(Duration.ofSeconds(3)).toSeconds()).limit(5).toList();

    assertThat(waits).containsExactly(0L, 0L, 0L, 30L, 60L);
  }

  @Test
  void anOverestimateIsRefunded() {
    budget.spend(Duration.ofSeconds(10));
    budget.spend(Duration.ofSeconds(-3));

    assertThat(budget.spend(Duration.ZERO)).isEqualTo(Duration.ofSeconds(10));
  }
}
