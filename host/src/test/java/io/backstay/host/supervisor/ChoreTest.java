package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.twin.ManualTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ChoreTest {
  @Test
  void aLastingFailureIsRetriedEveryTimeButLoggedOnlyNowAndThen() throws Exception {
    ManualTime time = new ManualTime(Instant.EPOCH, 1);
    List<String> logged = new ArrayList<>();
    Chore chore =
        new Chore(
            "sweep",
            () -> {
              throw new IllegalStateException("no broom");
            },
            time,
            (text, _) -> logged.add(text));

    for (int i = 0; i < 100; i++) chore.run();
    time.advance(Chore.REMIND_EVERY);
    chore.run();

    assertThat(logged)
        .containsExactly(
            "could not sweep (failure 1); retrying", "could not sweep (failure 101); retrying");
  }
}
