package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ManualEnv;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.MemoryNetworkFabric;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Frame;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.MDC;

@Timeout(20)
class ConnectionAcceptorTest {
  private static final Peer WORKER = new Peer("g", "w0", Role.WORKER);
  private static final Peer ARCHIVE = new Peer("g", "a0", Role.ARCHIVE);
  private static final Reply.ServerInfo INFO =
      new Reply.ServerInfo(
          "a0",
          Role.ARCHIVE,
          "n0",
          "g",
          1,
          Instant.EPOCH,
          "test",
          Instant.EPOCH.plusSeconds(1),
          Optional.empty(),
          Optional.empty(),
          List.of(),
          CrashStatus.UNKNOWN,
          Optional.empty(),
          Optional.empty());
  private static final Message.OpenImage OPENING =
      new Message.OpenImage(
          "r/1",
          "vol0",
          1,
          4096,
          ChangeStamp.UNKNOWN,
          new ImageSource.Plain(Optional.empty(), false),
          Optional.empty());

  private final Env env = Env.system();
  private final MemoryNetworkFabric wire = new MemoryNetworkFabric(env);
  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private final ScriptedRole role = new ScriptedRole();
  private ConnectionAcceptor connectionAcceptor;
  private Channel channel;

  /** Answers according to the name of the requested volume. */
  private static final class ScriptedRole implements RoleService {
    @Override
    public void start() {}

    @Override
    public Reply handle(Peer peer, Command command) throws BackstayException, IOException {
      if (!(command instanceof Command.ListPoints list)) return new Reply.Done();
      return switch (list.volume()) {
        case "refused" -> throw ErrorCode.HELD.exception("it is held");
        case "broken" -> throw new IOException("the disk is broken");
        case "defect" -> throw new IllegalStateException("a defect");
        case "away" -> throw new UnreachableException("a1 cannot be reached", null);
        case "large" -> new Reply.Refused(ErrorInfo.of(ErrorCode.HELD, "x".repeat(2_000_000)));
        case "labels" -> new Reply.Refused(ErrorInfo.of(ErrorCode.HELD, MDC.get("volume")));
        default -> RecordFixtures.points(List.of());
      };
    }

    @Override
    public void handleTransfer(Channel channel, Message opening)
        throws BackstayException, IOException, InterruptedException {
      if (!(opening instanceof Message.OpenImage open)) {
        RoleService.super.handleTransfer(channel, opening);
        return;
      }
      channel.send(Frame.of(new Message.ImageResume(0, Optional.empty())));
      channel.receive().payload().close();
      switch (open.operation()) {
        case "refused" -> throw ErrorCode.NO_SPACE.exception("no space");
        case "broken" -> throw new IOException("the disk is broken");
        default -> channel.send(Frame.of(new Message.ImageDurable(1)));
      }
    }

    @Override
    public void stop() {}
  }

  @BeforeEach
  void connect() throws Exception {
    startAcceptor(new HelloHandshake("g", "a0", "test", env));
    channel = dial();
  }

  private void startAcceptor(HelloHandshake handshake) throws IOException {
    connectionAcceptor =
        new ConnectionAcceptor(
            new MemoryNetwork(wire, ARCHIVE).listen("a0:1"),
            handshake,
            role,
            () -> INFO,
            metrics,
            env);
    connectionAcceptor.start();
  }

  /** Restarts the acceptor with a catalog that lists the peer while {@code isListed} is true. */
  private void restartWithCatalog(AtomicBoolean isListed, Runnable onRefresh) throws IOException {
    HelloHandshake.GroupState group =
        new HelloHandshake.GroupState() {
          @Override
          public Optional<String> groupHistoryId() {
            return Optional.empty();
          }

          @Override
          public boolean hasMember(Channel other) {
            return isListed.get();
          }

          @Override
          public void refresh() {
            onRefresh.run();
          }
        };
    close();
    startAcceptor(new HelloHandshake("g", "a0", "test", group, env));
  }

  private Channel dial() throws Exception {
    return new GroupDialer(
            new MemoryNetwork(wire, WORKER), new HelloHandshake("g", "w0", "test", env))
        .dial("a0", connectionAcceptor.address());
  }

  @AfterEach
  void close() {
    channel.close();
    connectionAcceptor.close();
  }

  @Test
  void aNewServerIsNotMistakenForARemovedOneWhileTheCatalogIsReread() throws Exception {
    AtomicBoolean isListed = new AtomicBoolean();
    restartWithCatalog(
        isListed,
        () -> {
          connectionAcceptor.closeRemovedPeers(); // The periodic check still sees the old list.
          isListed.set(true);
        });

    assertThatCode(() -> dial().close()).doesNotThrowAnyException();
  }

  /** Rule N4. */
  @Test
  void theConnectionsOfARemovedServerAreClosed() throws Exception {
    AtomicBoolean isListed = new AtomicBoolean(true);
    restartWithCatalog(isListed, () -> {});
    channel = dial();
    // A reply shows that the server, too, has finished the handshake.
    ask(new Command.DescribeServer());

    isListed.set(false);
    connectionAcceptor.closeRemovedPeers();

    assertThatThrownBy(channel::receive).isInstanceOf(ChannelClosedException.class);
    assertThatThrownBy(this::dial).hasMessageContaining("w0 does not belong to the group");
  }

  @Test
  void oneConnectionCarriesManyRequests() throws Exception {
    for (int i = 0; i < 3; i++) {
      assertThat(ask(new Command.ListPoints("vol0"))).isEqualTo(RecordFixtures.points(List.of()));
    }
    assertThat(
            metrics.timer("backstay.commands", "command", "ListPoints", "outcome", "done").count())
        .isEqualTo(3);
  }

  @Test
  void everyServerDescribesItself() throws Exception {
    assertThat(ask(new Command.DescribeServer())).isEqualTo(INFO);
  }

  @Test
  void anUnknownCommandIsAnsweredUnsupportedAndTheConnectionStaysOpenRuleK7() throws Exception {
    assertThat(errorCode(ask(new Command.Unknown()))).isEqualTo(ErrorCode.UNSUPPORTED);
    assertThat(ask(new Command.ListVolumes())).isEqualTo(new Reply.Done());
  }

  @Test
  void aFailedRequestGetsAnErrorAndTheConnectionStaysOpen() throws Exception {
    assertThat(errorCode(ask(new Command.ListPoints("refused")))).isEqualTo(ErrorCode.HELD);
    assertThat(errorCode(ask(new Command.ListPoints("broken")))).isEqualTo(ErrorCode.SERVER_FAILED);
    assertThat(errorCode(ask(new Command.ListPoints("defect")))).isEqualTo(ErrorCode.SERVER_FAILED);
    assertThat(errorCode(ask(new Command.ListPoints("away")))).isEqualTo(ErrorCode.UNREACHABLE);
    assertThat(errorCode(ask(new Command.ListPoints("large")))).isEqualTo(ErrorCode.SERVER_FAILED);
    assertThat(ErrorCode.SERVER_FAILED.retryAdvice()).isEqualTo(ErrorCode.RetryAdvice.RETRY);
    assertThat(ask(new Command.ListPoints("vol0"))).isInstanceOf(Reply.Points.class);
  }

  @Test
  void logLinesWrittenDuringACommandNameItsVolume() throws Exception {
    Reply reply = ask(new Command.ListPoints("labels"));
    assertThat(((Reply.Refused) reply).error().message()).isEqualTo("labels");
  }

  @Test
  void aTransferThatEndsCleanlyLeavesTheConnectionOpenForRequests() throws Exception {
    channel.send(Frame.of(OPENING));
    assertThat(channel.receive().message()).isInstanceOf(Message.ImageResume.class);
    channel.send(Frame.of(new Message.ImageDurable(5)));
    assertThat(channel.receive().message()).isEqualTo(new Message.ImageDurable(1));
    assertThat(ask(new Command.DescribeServer())).isEqualTo(INFO);
  }

  @Test
  void aTransferRefusedMidwayNotifiesAPeerThatIsStillSending() throws Exception {
    for (String operation : new String[] {"refused", "broken"}) {
      try (Channel sender = dial()) {
        sender.send(
            Frame.of(
                new Message.OpenImage(
                    operation,
                    "vol0",
                    1,
                    4096,
                    ChangeStamp.UNKNOWN,
                    new ImageSource.Plain(Optional.empty(), false),
                    Optional.empty())));
        assertThat(sender.receive().message()).isInstanceOf(Message.ImageResume.class);
        for (int i = 0; i < 500; i++) sender.send(Frame.of(new Message.ImageDurable(i)));
        assertThat(errorCode(((Message.Response) sender.receive().message()).reply()))
            .isEqualTo(operation.equals("refused") ? ErrorCode.NO_SPACE : ErrorCode.SERVER_FAILED);
      }
    }
  }

  @Test
  void aRefusedPeerThatStaysConnectedIsClosedAfterFiveSeconds() throws Exception {
    ManualEnv manual = new ManualEnv(Instant.EPOCH, 1);
    try (ConnectionAcceptor manualAcceptor =
        new ConnectionAcceptor(
            new MemoryNetwork(wire, new Peer("g", "a1", Role.ARCHIVE)).listen("a1:1"),
            new HelloHandshake("g", "a1", "test", manual),
            role,
            () -> INFO,
            metrics,
            manual)) {
      manualAcceptor.start();
      GroupDialer dialer =
          new GroupDialer(
              new MemoryNetwork(wire, WORKER), new HelloHandshake("g", "w0", "test", env));
      try (Channel sender = dialer.dial("a1", "a1:1")) {
        sender.send(Frame.of(new Message.ImageDurable(1)));
        assertThat(errorCode(((Message.Response) sender.receive().message()).reply()))
            .isEqualTo(ErrorCode.UNSUPPORTED);
        Thread clock = env.startVirtualThread("clock", () -> advance(manual));
        assertThatThrownBy(sender::receive).isInstanceOf(ChannelClosedException.class);
        clock.interrupt();
        clock.join();
      }
    }
  }

  private static void advance(ManualEnv manual) {
    while (!Thread.currentThread().isInterrupted()) {
      manual.advance(Duration.ofSeconds(5));
      Thread.yield();
    }
  }

  /**
   * Rule J3: the server identifies itself, but reveals nothing else to a peer in another history.
   */
  @Test
  void aServerInAnotherHistoryGetsNoVolumeInformation() throws Exception {
    try (ConnectionAcceptor rehearsed =
        new ConnectionAcceptor(
            new MemoryNetwork(wire, new Peer("g", "a1", Role.ARCHIVE)).listen("a1:1"),
            new HelloHandshake("g", "a1", "test", () -> Optional.of("00000002"), env),
            role,
            () -> INFO,
            metrics,
            env)) {
      rehearsed.start();
      GroupDialer dialer =
          new GroupDialer(
              new MemoryNetwork(wire, WORKER),
              new HelloHandshake("g", "w0", "test", () -> Optional.of("00000001"), env));
      for (Message sent :
          List.of(
              new Message.Request(new Command.ListPoints("vol0")),
              new Message.Request(new Command.ListVolumes()),
              OPENING)) {
        channel.close();
        channel = dialer.dial("a1", "a1:1");
        assertThat(ask(new Command.DescribeServer())).isEqualTo(INFO);
        channel.send(Frame.of(sent));
        assertThat(errorCode(((Message.Response) channel.receive().message()).reply()))
            .isEqualTo(ErrorCode.HISTORY_DIVERGED);
      }
    }
  }

  @Test
  void closingEndsAllConversations() {
    connectionAcceptor.close();
    assertThatThrownBy(() -> channel.receive()).isInstanceOf(ChannelClosedException.class);
    assertThatThrownBy(this::dial).hasMessageContaining("a0:1");
  }

  private Reply ask(Command command) throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.Request(command)));
    return ((Message.Response) channel.receive().message()).reply();
  }

  private static ErrorCode errorCode(Reply reply) {
    return ((Reply.Refused) reply).error().code();
  }
}
