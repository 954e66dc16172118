package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.FileDirectory;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Command.CloneDetectionHeartbeat;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rules N6, U9: a compromised server cannot stop another one. */
@Timeout(60)
class CloneHeartbeatSenderTest {
  private static final String KEY = "key";

  @TempDir private Path directory;

  private void send(Function<CloneDetectionHeartbeat, Reply> witness) throws Exception {
    createSender(witness).send();
  }

  private CloneHeartbeatSender createSender(Function<CloneDetectionHeartbeat, Reply> witness)
      throws IOException {
    return new CloneHeartbeatSender(
        FileDirectory.openOrCreate(directory),
        KEY,
        () -> List.of(new ServerRecord("p1", Role.PROXY, "h2", "h2:1", "")),
        (_, sign) -> witness.apply((CloneDetectionHeartbeat) sign),
        Env.system());
  }

  @Test
  void aWitnessWithoutProofNeitherStopsNorDelaysAServer() throws Exception {
    for (ErrorCode code : List.of(ErrorCode.ALREADY_RUNNING, ErrorCode.STARTING)) {
      ErrorInfo lie = ErrorInfo.of(code, "another host");
      send(_ -> new Reply.Refused(lie));
      send(own -> new Reply.DuplicateServer(lie, own));
      send(own ->
          new Reply.DuplicateServer(
              lie, new CloneDetectionHeartbeat(own.count(), "other", own.seal())));
      send(own ->
          new Reply.DuplicateServer(
              lie, CloneHeartbeatSender.createSealed(own.count() + 1, "other", "his")));
      send(own ->
          new Reply.DuplicateServer(
              lie, CloneHeartbeatSender.createSealed(own.count() - 1, "earlier", KEY)));
    }
  }

  @Test
  void theOriginalsHeartbeatStopsACopy() {
    ErrorInfo truth = ErrorInfo.of(ErrorCode.ALREADY_RUNNING, "another host");
    assertThatThrownBy(() ->
            send(own ->
                new Reply.DuplicateServer(
                    truth, CloneHeartbeatSender.createSealed(own.count(), "original", KEY))))
        .isInstanceOf(BackstayException.class);
  }

  /** Simulates a memory snapshot by reusing the sender object with an older heartbeat count. */
  @Test
  void aCloneThatIncludesTheHostsMemoryIsStopped() throws Exception {
    ErrorInfo truth = ErrorInfo.of(ErrorCode.ALREADY_RUNNING, "another host");
    List<CloneDetectionHeartbeat> accepted = new ArrayList<>();
    CloneHeartbeatSender sender =
        createSender(heartbeat -> {
          if (accepted.size() == 2) return new Reply.DuplicateServer(truth, accepted.getLast());
          accepted.add(heartbeat);
          return new Reply.Done();
        });
    Path file = directory.resolve(CloneHeartbeatSender.FILE);
    sender.send();
    byte[] countWhenCloned = Files.readAllBytes(file);
    sender.send();

    Files.write(file, countWhenCloned);
    assertThatThrownBy(sender::send).hasMessage("another host");
  }
}
