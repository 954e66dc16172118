package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.FileDirectory;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.Command.SignOfLife;
import io.backstay.wire.Reply;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rules N6, U9: a compromised server cannot stop another one. */
@Timeout(60)
class SignsOfLifeTest {
  private static final String KEY = "key";

  @TempDir private Path directory;

  private void send(Function<SignOfLife, Reply> witness) throws Exception {
    new SignsOfLife(
            FileDirectory.at(directory),
            KEY,
            () -> List.of(new ServerRecord("p1", Role.PROXY, "h2", "h2:1", "")),
            (_, sign) -> witness.apply((SignOfLife) sign),
            Time.system())
        .send();
  }

  @Test
  void aWitnessWithoutProofNeitherStopsNorDelaysAServer() throws Exception {
    for (RefusalCode code : List.of(RefusalCode.ALREADY_RUNNING, RefusalCode.STARTING)) {
      Refusal lie = Refusal.of(code, "another machine");
      send(_ -> new Reply.Refused(lie));
      send(own -> new Reply.OtherLives(lie, own));
      send(own -> new Reply.OtherLives(lie, new SignOfLife(own.count(), "other", own.seal())));
      send(own -> new Reply.OtherLives(lie, SignsOfLife.sealed(own.count() + 1, "other", "his")));
      send(own -> new Reply.OtherLives(lie, SignsOfLife.sealed(own.count() - 1, "earlier", KEY)));
    }
  }

  @Test
  void theOriginalsHeartbeatStopsACopy() {
    Refusal truth = Refusal.of(RefusalCode.ALREADY_RUNNING, "another machine");
    assertThatThrownBy(() ->
            send(own ->
                new Reply.OtherLives(truth, SignsOfLife.sealed(own.count(), "original", KEY))))
        .isInstanceOf(RefusedException.class);
  }
}
