package io.backstay.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Role;
import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.Message;
import io.backstay.wire.Network;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rule U9: a member that starts frames and never finishes them harms only itself. */
@Timeout(60)
class UnfinishedFramesIT {
  private static final int PAYLOAD_BYTES = 4 << 20;
  private static final int CONNECTIONS = 16;

  @TempDir private Path directory;
  private final List<Socket> open = new ArrayList<>();
  private TlsGroupFixture group;
  private SSLContext member;

  @BeforeEach
  void makeTheGroup() throws Exception {
    group = new TlsGroupFixture("home", directory);
    member = FuzzIT.tlsOf(group.credentials("p0", Role.PROXY));
  }

  @AfterEach
  void close() throws IOException {
    for (Socket socket : open) socket.close();
    group.close();
  }

  private Network.Listener listen(Duration silence, long payloadBytes) throws IOException {
    NetworkLimits limits =
        new NetworkLimits(
            Duration.ofSeconds(5), silence, CONNECTIONS, 64, 8 << 20, 8 << 20, payloadBytes);
    return group
        .network(group.credentials("a0", Role.ARCHIVE), limits)
        .listen(TlsGroupFixture.ANY_PORT);
  }

  /** Sends a frame without most of its payload. */
  private Socket begin(String address) throws IOException {
    HostPort to = HostPort.parse(address);
    Socket socket = member.getSocketFactory().createSocket(to.host(), to.port());
    open.add(socket);
    Frame frame =
        new Frame(new Message.ImageDurable(1), NettyNetworkTest.payload(new byte[PAYLOAD_BYTES]));
    ByteBuffer prefix = FrameCodec.encodeWithoutPayload(frame);
    byte[] bytes = new byte[prefix.remaining() + 1];
    prefix.get(bytes, 0, prefix.remaining());
    socket.getOutputStream().write(bytes);
    return socket;
  }

  @Test
  void onePeerCannotExhaustTheSharedMemory() throws Exception {
    Network.Listener archive = listen(Duration.ofSeconds(24), 4L * PAYLOAD_BYTES);
    for (int i = 0; i < 12; i++) {
      begin(archive.address());
      archive.accept();
    }
    TlsGroupFixture.ChannelPair pair =
        TlsGroupFixture.ChannelPair.connect(group.network("s0", Role.STORAGE), archive);
    for (int i = 0; i < 8; i++) {
      pair.client()
          .send(
              new Frame(
                  new Message.ImageDurable(i), NettyNetworkTest.payload(new byte[PAYLOAD_BYTES])));
      pair.server().receive().payload().close();
    }
  }

  /** Otherwise, a hundred headers that announce the largest head would use up the heap. */
  @Test
  void aHeadIsStoredOnlyWhenThereIsSpaceForIt() throws Exception {
    ByteBuf in =
        Unpooled.wrappedBuffer(FrameCodec.encodeWithoutPayload(NettyNetworkTest.numbered(1)));
    int headBytes = in.readableBytes() - FrameCodec.HEADER_BYTES;
    AtomicBoolean space = new AtomicBoolean();
    FrameReader reader = new FrameReader(_ -> space.get(), _ -> Optional.empty());
    assertThat(reader.read(in)).isEmpty();
    assertThat(in.readableBytes()).isEqualTo(headBytes);
    space.set(true);
    assertThat(reader.read(in).orElseThrow().headBytes()).isEqualTo(headBytes);
  }

  @Test
  void onePeerCannotExhaustTheConnections() throws Exception {
    Network.Listener archive = listen(Duration.ofSeconds(24), PAYLOAD_BYTES);
    NettyNetwork proxy = group.network("p0", Role.PROXY);
    for (int i = 0; i < CONNECTIONS; i++) TlsGroupFixture.ChannelPair.connect(proxy, archive);

    TlsGroupFixture.ChannelPair pair =
        TlsGroupFixture.ChannelPair.connect(group.network("s0", Role.STORAGE), archive);
    pair.client().send(NettyNetworkTest.numbered(1));
    assertThat(pair.server().receive().message()).isEqualTo(new Message.ImageDurable(1));
  }

  @Test
  void thePeerWithTheMostConnectionsLosesOne() {
    PeerConnectionLimiter<String> members = new PeerConnectionLimiter<>(3);
    assertThat(members.add("s0", "s0-1")).isEmpty();
    assertThat(members.add("p0", "p0-1")).isEmpty();
    assertThat(members.add("p0", "p0-2")).isEmpty();
    assertThat(members.add("p0", "p0-3")).contains("p0-3");
    assertThat(members.add("s0", "s0-2")).contains("s0-2");
    assertThat(members.add("a0", "a0-1")).contains("p0-2");
    members.remove("p0", "p0-2");
    members.remove("p0", "p0-1");
    assertThat(members.add("s0", "s0-2")).isEmpty();
  }

  @Test
  void anIncompleteFrameTimesOut() throws Exception {
    Network.Listener archive = listen(Duration.ofMillis(300), 2L * PAYLOAD_BYTES);
    try (LoggedWarnings log = new LoggedWarnings("io.backstay.net")) {
      Socket slow = begin(archive.address());
      AtomicInteger written = new AtomicInteger();
      Thread.ofVirtual()
          .start(() -> {
            try {
              while (true) {
                slow.getOutputStream().write(0);
                written.incrementAndGet();
                Thread.sleep(20);
              }
            } catch (IOException | InterruptedException closed) {
              Thread.currentThread().interrupt();
            }
          });
      assertThat(log.await(line -> line.contains("p0"))).contains("did not complete a frame");
      assertThat(written).hasPositiveValue();
    }
  }

  @Test
  void aMemberAlwaysGetsOneAllocationAndIsNotifiedWhenToRetry() {
    PeerMemoryQuota quota = new PeerMemoryQuota(10);
    AtomicInteger woken = new AtomicInteger();
    assertThat(quota.tryAcquire("p0", 20, woken::incrementAndGet)).isTrue();
    assertThat(quota.tryAcquire("p0", 1, woken::incrementAndGet)).isFalse();
    assertThat(quota.tryAcquire("s0", 4, woken::incrementAndGet)).isTrue();
    assertThat(quota.tryAcquire("s0", 6, woken::incrementAndGet)).isTrue();
    assertThat(woken).hasValue(0);
    quota.release("p0", 20);
    assertThat(woken).hasValue(1);
    assertThat(quota.tryAcquire("p0", 1, woken::incrementAndGet)).isTrue();
  }
}
