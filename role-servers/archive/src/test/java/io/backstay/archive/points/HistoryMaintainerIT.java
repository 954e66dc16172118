package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.seam.Env;
import io.backstay.twin.Await;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class HistoryMaintainerIT {
  @Test
  void theTaskFailsWhileAnIndexCannotBeBuilt() throws Exception {
    Instant now = Instant.parse("2027-01-12T12:00:00Z");
    AgedVolume aged = new AgedVolume(2200, 1 << 20, now);
    HistoryGround ground = new HistoryGround(() -> now);
    ground.start();
    try {
      ground.add(aged.sizeBytes());
      aged.writeTo(ground.store, HistoryGround.VOLUME, Env.system());
      ground.openAgain();
      // A long history is opened in the background.
      Await.until(
          "the history is open", () -> ground.histories.open().containsKey(HistoryGround.VOLUME));
      var upkeep =
          new HistoryMaintainer(
              ground.histories,
              _ -> {
                throw new IOException("input/output error");
              },
              Env.system());

      assertThatThrownBy(upkeep::run)
          .hasMessageContainingAll(HistoryGround.VOLUME, "input/output error");
    } finally {
      ground.stop();
    }
  }
}
