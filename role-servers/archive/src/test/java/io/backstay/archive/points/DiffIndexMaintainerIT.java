package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.Await;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class DiffIndexMaintainerIT {
  @Test
  void theTaskFailsWhileAnIndexCannotBeBuilt() throws Exception {
    Instant now = Instant.parse("2027-01-12T12:00:00Z");
    AgedVolume aged = new AgedVolume(2200, 1 << 20, now);
    HistoryFixture fixture = new HistoryFixture(() -> now);
    fixture.start();
    try {
      fixture.add(aged.sizeBytes());
      aged.writeTo(fixture.store, HistoryFixture.VOLUME, Env.system());
      fixture.reopen();
      // A long history is opened in the background.
      Await.until(
          "the history is open",
          () -> fixture.histories.openedStores().containsKey(HistoryFixture.VOLUME));
      var upkeep =
          new DiffIndexMaintainer(
              fixture.histories,
              _ -> {
                throw new IOException("input/output error");
              },
              Env.system());

      assertThatThrownBy(upkeep::run)
          .hasMessageContainingAll(HistoryFixture.VOLUME, "input/output error");
    } finally {
      fixture.stop();
    }
  }
}
