package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.FileDirectory;
import io.backstay.fake.ManualEnv;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule N6: two hosts with the identity of one server. */
class ClonedHostDetectorTest {
  private final ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
  private final ClonedHostDetector living = new ClonedHostDetector(time);

  private void original(long count) throws BackstayException {
    living.checkHeartbeat(
        "a1", CloneHeartbeatSender.createSealed(count, "original", "key"), "10.0.0.2:1");
  }

  private void copy(long count) throws BackstayException {
    living.checkHeartbeat(
        "a1", CloneHeartbeatSender.createSealed(count, "copy", "key"), "10.0.0.7:1");
  }

  private void isRefused(long count, ErrorCode code) {
    assertThatThrownBy(() -> copy(count))
        .extracting(e -> ((BackstayException) e).error().code())
        .isEqualTo(code);
  }

  private void advance(int seconds) {
    time.advance(java.time.Duration.ofSeconds(seconds));
  }

  @Test
  void theCopyThatHasRunLongerKeepsRunning() throws Exception {
    original(100);
    advance(5);
    isRefused(90, ErrorCode.STARTING);
    assertThat(living.detectedClones()).isEmpty();
    advance(5);
    original(101);
    isRefused(90, ErrorCode.ALREADY_RUNNING);
    assertThat(living.detectedClones())
        .extracting(Reply.DuplicateServerInfo::server, Reply.DuplicateServerInfo::address)
        .containsExactly(org.assertj.core.groups.Tuple.tuple("a1", "10.0.0.7:1"));
    advance(24 * 60 * 60 + 1);
    assertThat(living.detectedClones()).isEmpty();
  }

  @Test
  void aCloneThatStartsBeforeTheOriginalsNextHeartbeatDoesNotStopTheOriginal(@TempDir Path root)
      throws Exception {
    Callable<Long> original = startSender(root.resolve("original"));
    original(original.call());
    original(original.call());
    Callable<Long> clone = startSender(root.resolve("clone"));
    Files.copy(
        root.resolve("original").resolve(CloneHeartbeatSender.FILE),
        root.resolve("clone").resolve(CloneHeartbeatSender.FILE));

    advance(5);
    copy(clone.call());
    advance(5);
    original(original.call());
    advance(5);
    long count = clone.call();
    isRefused(count, ErrorCode.STARTING);
    advance(5);
    original(original.call());
    isRefused(count, ErrorCode.ALREADY_RUNNING);
  }

  /** Returns a function that sends one heartbeat and returns that heartbeat's count. */
  private Callable<Long> startSender(Path directory) throws IOException {
    var sender =
        new CloneHeartbeatSender(
            FileDirectory.openOrCreate(directory), "key", List::of, (_, _) -> null, time);
    return () -> {
      sender.send();
      return Long.valueOf(Files.readString(directory.resolve(CloneHeartbeatSender.FILE)));
    };
  }

  /** If one recipient rejects a heartbeat, the sender resends it to all recipients. */
  @Test
  void aRepeatedHeartbeatIsNotReportedAsAClone() throws Exception {
    for (long count : List.of(100L, 100L, 200L, 200L)) {
      advance(1);
      original(count);
    }
    assertThat(living.detectedClones()).isEmpty();
  }

  @Test
  void occasionalDelayedHeartbeatsAreNotReportedAsAClone() throws Exception {
    for (long count = 200; count < 2000; count += 100) {
      advance(10);
      original(count);
      if (count % 500 == 0) isRefused(count - 100, ErrorCode.STARTING);
    }
    assertThat(living.detectedClones()).isEmpty();
  }

  @Test
  void aResetHostResumesIfNoOtherCopyIsAlive() throws Exception {
    original(100);
    advance(1);
    isRefused(40, ErrorCode.STARTING);
    advance(20);
    isRefused(40, ErrorCode.STARTING);
    advance(5);
    copy(40);
    advance(10);
    copy(41);
  }

  /** For example while the original had no network. */
  @Test
  void aCopyThatRanAloneStopsWhenTheOriginalReturns() throws Exception {
    original(100);
    advance(60);
    copy(90);
    advance(10);
    original(106);
    advance(1);
    isRefused(91, ErrorCode.STARTING);
    advance(9);
    original(107);
    isRefused(91, ErrorCode.ALREADY_RUNNING);
  }
}
