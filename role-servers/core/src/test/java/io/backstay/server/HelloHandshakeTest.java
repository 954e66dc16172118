package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.MemoryNetworkFabric;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.server.HelloHandshake.Result;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.Hello;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Rule K1: only servers of the same group connect. Rule K7: each release supports N and N-1. */
@Timeout(20)
class HelloHandshakeTest {
  private static final Peer STORAGE = new Peer("g", "s0", Role.STORAGE);
  private static final Peer ARCHIVE = new Peer("g", "a0", Role.ARCHIVE);

  private final ManualEnv time = new ManualEnv(Instant.parse("2026-11-21T12:00:00Z"), 1);
  private final MemoryNetworkFabric wire = new MemoryNetworkFabric(Env.system());
  private final Network storage = new MemoryNetwork(wire, STORAGE);
  private Network.Listener listener;

  @BeforeEach
  void listen() throws IOException {
    listener = new MemoryNetwork(wire, ARCHIVE).listen("a0:1");
  }

  @AfterEach
  void close() {
    listener.close();
  }

  @Test
  void neighbouringReleasesAgreeOnTheHighestVersionThatBothSpeak() throws Exception {
    assertThat(meet(hello("g", "s0", 1, 2), hello("g", "a0", 2, 3)))
        .containsExactly(agreed(2, 3), agreed(2, 2));
    assertThat(meet(hello("g", "s0", 2, 3), hello("g", "a0", 1, 2)))
        .containsExactly(agreed(2, 2), agreed(2, 3));
    assertThat(meet(hello("g", "s0", 1, 1), hello("g", "a0", 1, 1)))
        .containsExactly(agreed(1, 1), agreed(1, 1));
  }

  private static Result agreed(int version, int theirMax) {
    return new Result(version, "test " + theirMax, Optional.empty(), Optional.empty());
  }

  /** For example an archive that returns from a rehearsal (rule J3). */
  @Test
  void serversDetectDifferentHistories() throws Exception {
    HelloHandshake original = inHistory("s0", "00000001");
    HelloHandshake rehearsal = inHistory("a0", "00000002");
    assertThat(meet(original, rehearsal))
        .extracting(Result::otherHistory)
        .containsExactly(Optional.of("00000002"), Optional.of("00000001"));
    assertThat(meet(original, inHistory("a0", "00000001")))
        .extracting(Result::otherHistory)
        .containsOnly(Optional.empty());
  }

  @Test
  void aServerThatNeverSawTheCatalogIsNotInADifferentHistory() throws Exception {
    assertThat(meet(hello("g", "s0", 1, ProtocolVersion.VERSION_MAX), inHistory("a0", "00000002")))
        .extracting(Result::otherHistory)
        .containsOnly(Optional.empty());
  }

  private HelloHandshake inHistory(String name, String history) {
    return new HelloHandshake("g", name, "test", () -> Optional.of(history), time);
  }

  @Test
  void releasesWithNoCommonVersionSaySoAndDisconnect() throws Exception {
    assertBothRefuse(hello("g", "s0", 1, 2), hello("g", "a0", 3, 4), ErrorCode.UNSUPPORTED);
    assertBothRefuse(hello("g", "s0", 3, 4), hello("g", "a0", 1, 2), ErrorCode.UNSUPPORTED);
  }

  @Test
  void aServerWithProtocolVersion1IsRefused() throws Exception {
    assertBothRefuse(
        hello("g", "s0", 1, 1), new HelloHandshake("g", "a0", "test", time), ErrorCode.UNSUPPORTED);
  }

  /** Rule N12: the old server would not understand what the others write. */
  @Test
  void aServerOfThePreviousReleaseIsRefusedOnceTheGroupUsesTheNewVersion() throws Exception {
    HelloHandshake upgraded = new HelloHandshake(hello("s0", 2), new FakeGroupState(2), time);
    assertThat(meet(upgraded, hello("g", "a0", 1, 2))).contains(agreed(2, 2));
    assertBothRefuse(upgraded, hello("g", "a0", 1, 1), ErrorCode.UNSUPPORTED);
    HelloHandshake before = new HelloHandshake(hello("s0", 2), new FakeGroupState(1), time);
    assertThat(meet(before, hello("g", "a0", 1, 1))).contains(agreed(1, 1));
  }

  private record FakeGroupState(int protocolVersion) implements HelloHandshake.GroupState {
    @Override
    public Optional<String> groupHistoryId() {
      return Optional.empty();
    }
  }

  private static Hello hello(String name, int versionMax) {
    return new Hello("g", name, 1, versionMax, "test " + versionMax, Optional.empty());
  }

  @Test
  void anotherGroupIsRefusedWithAReason() throws Exception {
    assertBothRefuse(hello("work", "s0", 1, 1), hello("g", "a0", 1, 1), ErrorCode.WRONG_GROUP);
  }

  @Test
  void aNameThatDiffersFromTheCertificateIsRefused() throws Exception {
    assertBothRefuse(hello("g", "s1", 1, 1), hello("g", "a0", 1, 1), ErrorCode.NOT_AUTHORISED);
  }

  @Test
  void aServerThatClaimsAnotherNameIsRejected() throws Exception {
    CompletableFuture<Result> answering =
        fork(() -> hello("g", "a1", 1, 1).accept(listener.accept()));
    try (Channel channel = storage.connect(listener.address())) {
      assertThat(
              catchThrowableOfType(
                      BackstayException.class, () -> hello("g", "s0", 1, 1).initiate(channel))
                  .error()
                  .code())
          .isEqualTo(ErrorCode.NOT_AUTHORISED);
    }
    answering.get();
  }

  @Test
  void aPeerThatDoesNotStartWithHelloIsNotAnswered() throws Exception {
    CompletableFuture<Result> answering =
        fork(() -> hello("g", "a0", 1, 1).accept(listener.accept()));
    try (Channel channel = storage.connect(listener.address())) {
      channel.send(Frame.of(new Message.ImageDurable(1)));
      assertThatThrownBy(answering::get)
          .cause()
          .hasMessageContaining("the first message from s0 was a ImageDurable; expected a Hello");
    }
  }

  @Test
  void anIdlePeerIsDisconnectedAfterTenSeconds() throws Exception {
    CompletableFuture<Result> answering =
        fork(() -> hello("g", "a0", 1, 1).accept(listener.accept()));
    try (Channel channel = storage.connect(listener.address())) {
      while (!answering.isDone()) {
        time.advance(Duration.ofSeconds(10));
        Thread.onSpinWait();
      }
      assertThatThrownBy(answering::get)
          .hasCauseInstanceOf(ChannelClosedException.class)
          .hasMessageContaining("no Hello message received within 10 s");
      assertThatThrownBy(channel::receive).isInstanceOf(ChannelClosedException.class);
    }
  }

  @Test
  void theDialerReportsWhichServerAnsweredInsteadOfTheExpectedOne() throws Exception {
    CompletableFuture<Result> answering =
        fork(() -> hello("g", "a0", 1, 1).accept(listener.accept()));
    GroupDialer dialer = new GroupDialer(storage, hello("g", "s0", 1, 1));
    assertThatThrownBy(() -> dialer.dial("a7", "a0:1"))
        .isInstanceOf(UnreachableException.class)
        .hasMessage("a7 at a0:1: it is a0, a archive");
    assertThatThrownBy(answering::get).hasCauseInstanceOf(ChannelClosedException.class);
  }

  @Test
  void theDialerNamesServerAddressAndCause() {
    GroupDialer dialer = new GroupDialer(storage, hello("g", "s0", 1, 1));
    assertThatThrownBy(() -> dialer.dial("a9", "a9:1"))
        .isInstanceOf(UnreachableException.class)
        .hasMessageContainingAll("a9 cannot be reached", "a9:1", "refused");
  }

  private HelloHandshake hello(String group, String name, int versionMin, int versionMax) {
    return new HelloHandshake(
        new Hello(group, name, versionMin, versionMax, "test " + versionMax, Optional.empty()),
        new FakeGroupState(versionMin),
        time);
  }

  private Result[] meet(HelloHandshake here, HelloHandshake there) throws Exception {
    CompletableFuture<Result> answering = fork(() -> there.accept(listener.accept()));
    try (Channel channel = storage.connect(listener.address())) {
      return new Result[] {here.initiate(channel), answering.get()};
    }
  }

  private void assertBothRefuse(HelloHandshake here, HelloHandshake there, ErrorCode code)
      throws Exception {
    CompletableFuture<Result> answering = fork(() -> there.accept(listener.accept()));
    try (Channel channel = storage.connect(listener.address())) {
      BackstayException ours =
          catchThrowableOfType(BackstayException.class, () -> here.initiate(channel));
      BackstayException theirs =
          (BackstayException)
              catchThrowableOfType(ExecutionException.class, answering::get).getCause();
      assertThat(ours.error()).isEqualTo(theirs.error());
      assertThat(ours.error().code()).isEqualTo(code);
    }
  }

  private static <T> CompletableFuture<T> fork(Callable<T> body) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Env.system()
        .startVirtualThread(
            "other side",
            () -> {
              try {
                result.complete(body.call());
              } catch (Exception e) {
                result.completeExceptionally(e);
              }
            });
    return result;
  }
}
