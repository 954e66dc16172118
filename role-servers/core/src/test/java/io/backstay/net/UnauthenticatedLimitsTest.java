package io.backstay.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.model.Role;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Rule U6: unauthenticated peers cannot keep others out or fill the log. */
@Timeout(60)
class UnauthenticatedLimitsTest {
  private static final int CONNECTIONS = 8;

  @TempDir private Path directory;
  private final List<Socket> rawSockets = new ArrayList<>();
  private TlsGroupFixture group;
  private NettyNetwork archive;

  @BeforeEach
  void makeTheGroup() throws Exception {
    group = new TlsGroupFixture("home", directory);
    NetworkLimits limits =
        new NetworkLimits(
            Duration.ofSeconds(5),
            Duration.ofSeconds(24),
            CONNECTIONS,
            CONNECTIONS,
            1 << 20,
            1 << 20,
            1 << 20);
    archive = group.network(group.credentials("a0", Role.ARCHIVE), limits);
  }

  @AfterEach
  void close() throws IOException {
    for (Socket rawSocket : rawSockets) rawSocket.close();
    group.close();
  }

  private Socket connectRaw(String address, String says) throws IOException {
    HostPort to = HostPort.parse(address);
    Socket socket = new Socket(to.host(), to.port());
    rawSockets.add(socket);
    socket.getOutputStream().write(says.getBytes(StandardCharsets.US_ASCII));
    return socket;
  }

  /** Closed by our side, either cleanly or by a reset because the peer had sent data. */
  private static boolean isClosed(Socket socket) {
    try {
      return socket.getInputStream().read() < 0;
    } catch (IOException reset) {
      return true;
    }
  }

  @Test
  void idleConnectionsDoNotLockMembersOut() throws Exception {
    try (LoggedWarnings log = new LoggedWarnings("io.backstay.net")) {
      Network.Listener listener = archive.listen(TlsGroupFixture.ANY_PORT);
      for (int i = 0; i < 5 * CONNECTIONS; i++) connectRaw(listener.address(), "");

      TlsGroupFixture.ChannelPair pair =
          TlsGroupFixture.ChannelPair.connect(group.network("s0", Role.STORAGE), listener);
      pair.client().send(NettyNetworkTest.numbered(1));
      assertThat(pair.server().receive().message()).isEqualTo(new Message.ImageDurable(1));
      assertThat(isClosed(rawSockets.getFirst())).isTrue();
      assertThat(log.all())
          .hasSize(1)
          .first()
          .asString()
          .contains("the oldest unidentified connection");
    }
  }

  @Test
  void unfinishedRequestsDoNotBlockAccessToTheMetrics() throws Exception {
    HttpPageServer.Page page = new HttpPageServer.Page(200, "text/plain", "up 1\n");
    try (HttpPageServer pages =
        archive.startHttpPageServer(TlsGroupFixture.ANY_PORT, Map.of("/up", () -> page))) {
      for (int i = 0; i < HttpPageServer.PENDING_MAX + 10; i++)
        connectRaw(pages.address(), "GET /up HTTP/1.1\r\nX: ");

      Socket client = connectRaw(pages.address(), "GET /up?x=1 HTTP/1.1\r\nHost: a\r\n\r\n");
      assertThat(new String(client.getInputStream().readAllBytes(), StandardCharsets.US_ASCII))
          .startsWith("HTTP/1.1 200 OK\r\n")
          .endsWith("\r\n\r\nup 1\n");
      assertThat(isClosed(rawSockets.getFirst())).isTrue();
    }
  }

  @Test
  void anEndlessRequestIsClosed() throws Exception {
    try (HttpPageServer pages = archive.startHttpPageServer(TlsGroupFixture.ANY_PORT, Map.of())) {
      assertThat(isClosed(connectRaw(pages.address(), "GET /" + "x".repeat(9000)))).isTrue();
    }
  }

  @Test
  void unauthenticatedPeersCauseALimitedNumberOfLogLines() throws Exception {
    ManualEnv time = new ManualEnv(Instant.EPOCH, 1);
    try (LoggedWarnings log = new LoggedWarnings("strangers")) {
      RateLimitedLogger limited =
          new RateLimitedLogger(LoggerFactory.getLogger("strangers"), 2, time);
      for (int i = 0; i < 5; i++) limited.warn("line " + i);
      time.advance(Duration.ofMinutes(1));
      limited.warn("later");
      assertThat(log.all())
          .containsExactly("line 0", "line 1", "later (3 earlier similar lines were omitted)");
    }
  }
}
