package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.Env;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** After a reconnect, a late write of the old connection never overwrites a newer one (rule L8). */
@Timeout(60)
class ReconnectOrderRuleL8IT {
  /** At most one request waits for its answer, so the next one stays in the socket. */
  private static final NbdLimits ONE_REQUEST =
      new NbdLimits(1 << 20, 1 << 20, 8 << 20, 1, 1 << 20, 16, 16, 4096, Duration.ofMinutes(1), 2);

  @TempDir Path directory;
  private final GatedExport export = new GatedExport();
  private NbdServer server;
  private NbdListener unix;
  private NbdListener tcp;

  /** The server treats all TCP clients as remote. */
  private void serve(NbdLimits limits, WriteCacheMode writeCache) throws IOException {
    server =
        new NbdServer(
            Env.system(),
            limits,
            new SimpleMeterRegistry(),
            Optional.empty(),
            remote -> !(remote instanceof InetSocketAddress));
    server.add(export, writeCache);
    unix = server.listenUnix(directory.resolve("s"), NbdServerFixture.NAME);
    tcp = server.listenTcp("127.0.0.1:0", _ -> true);
  }

  @AfterEach
  void stop() {
    export.open();
    if (server != null) server.close();
  }

  private SocketAddress nearAddress() {
    return UnixDomainSocketAddress.of(unix.address());
  }

  private RawClient near() throws IOException {
    return RawClient.openSimple(NbdServerFixture.NAME, nearAddress());
  }

  private RawClient far() throws IOException {
    return RawClient.openSimple(NbdServerFixture.NAME, farAddress());
  }

  private SocketAddress farAddress() {
    int port = Integer.parseInt(tcp.address().substring(tcp.address().lastIndexOf(':') + 1));
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }

  private static final byte[] BYTES = new byte[512];

  @Test
  void aNewConnectionWaitsForTheRequestsOfAnOlderOne() throws Exception {
    serve(ONE_REQUEST, WriteCacheMode.DURABLE);
    try (RawClient witness = near();
        RawClient old = near();
        RawClient young = RawClient.connectAndGreet(nearAddress())) {
      export.shut();
      old.write(0, 1, 0, BYTES);
      export.awaitPending(1);
      // The server does not read this: it already has one request pending on this connection.
      old.write(0, 2, 512, BYTES);
      goAndRead(young);
      letTheServerComeRound(witness);
      export.open();
      while (young.readOptionReply().type() != NbdProtocol.REP_ACK) {}
      assertThat(young.readResponse(512).data()).hasSize(512);
    }
    assertThat(export.calls()).containsSubsequence("write 0 512", "write 512 512", "read 512 512");
  }

  /** More data than fits in the window of the server's socket, so the rest waits at the sender. */
  @Test
  void aNewConnectionAlsoWaitsForDataBufferedInTheKernel() throws Exception {
    int count = 64;
    try (NbdServerFixture served = new NbdServerFixture(directory, export, ONE_REQUEST);
        RawClient old = RawClient.openSimple(NbdServerFixture.NAME, served.tcpAddress());
        RawClient young = RawClient.connectAndGreet(served.tcpAddress())) {
      export.shut();
      for (int i = 0; i < count; i++) old.write(0, i, 8192L * i, new byte[8192]);
      goAndRead(young);
      export.awaitPending(1);
      export.open();
      while (young.readOptionReply().type() != NbdProtocol.REP_ACK) {}
      young.readResponse(512);
    }
    assertThat(export.calls()).hasSize(count + 1).endsWith("read 512 512");
  }

  /**
   * Sends enough requests for the server to process all earlier data and move its sockets between
   * event loops.
   */
  private static void letTheServerComeRound(RawClient witness) throws IOException {
    for (int i = 0; i < 100; i++) witness.read(4096, 512);
  }

  /** Sends GO, immediately followed by a read. */
  private static void goAndRead(RawClient client) throws IOException {
    ByteBuffer go =
        NbdSocket.encodeOption(NbdProtocol.OPT_GO, RawClient.infoPayload(NbdServerFixture.NAME))
            .flip();
    ByteBuffer both = ByteBuffer.allocate(go.remaining() + NbdProtocol.REQUEST_BYTES);
    both.put(go).put(RawClient.requestBytes(NbdProtocol.READ, 0, 7, 512, 512).flip());
    client.send(both);
  }

  @Test
  void aNewConnectionWaitsForTheRestOfAPartialRequest() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient witness = near();
        RawClient old = near();
        RawClient young = RawClient.connectAndGreet(nearAddress())) {
      old.send(RawClient.requestBytes(NbdProtocol.WRITE, 0, 1, 512, 512));
      old.send(ByteBuffer.allocate(100).position(100));
      goAndRead(young);
      letTheServerComeRound(witness);
      old.send(ByteBuffer.allocate(412).position(412));
      while (young.readOptionReply().type() != NbdProtocol.REP_ACK) {}
      assertThat(young.readResponse(512).data()).hasSize(512);
    }
    assertThat(export.calls()).containsSubsequence("write 512 512", "read 512 512");
  }

  @Test
  void aNewConnectionDoesNotWaitForLaterRequests() throws Exception {
    serve(ONE_REQUEST, WriteCacheMode.DURABLE);
    try (RawClient witness = near();
        RawClient old = near();
        RawClient young = RawClient.connectAndGreet(nearAddress())) {
      export.shut();
      old.write(0, 1, 0, BYTES);
      export.awaitPending(1);
      old.write(0, 2, 512, BYTES);
      goAndRead(young);
      letTheServerComeRound(witness);
      old.write(0, 3, 1024, BYTES);
      old.write(0, 4, 1536, BYTES);
      export.completeOldest(0);
      while (young.readOptionReply().type() != NbdProtocol.REP_ACK) {}
      assertThat(young.readResponse(512).data()).hasSize(512);
      assertThat(export.calls()).contains("write 512 512").doesNotContain("write 1024 512");
      export.open();
    }
  }

  @Test
  void aClientThatStallsMidRequestContinuesAfterOthersHaveRead() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient old = near()) {
      beginToWrite(old);
      try (RawClient young = near()) {
        assertThat(young.read(512, 512)).hasSize(512);
      }
      endWriting(old);
      assertThat(old.readResponse(0).error()).isZero();
    }
    assertThat(export.calls()).containsSubsequence("read 512 512", "write 512 512");
  }

  @Test
  void aClientThatStallsMidWriteDoesNotOverwriteANewerClientsData() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient old = near()) {
      beginToWrite(old);
      try (RawClient young = near()) {
        young.writeAndWait(1024, BYTES);
        endWriting(old);
        assertThat(old.isClosed()).isTrue();
      }
    }
    assertThat(export.calls()).contains("write 1024 512").doesNotContain("write 512 512");
  }

  @Test
  void noConnectionWaitsOnAReadOnlyExport() throws Exception {
    serve(ONE_REQUEST, WriteCacheMode.DURABLE);
    export.isReadOnly = true;
    try (RawClient old = near()) {
      export.shut();
      old.request(NbdProtocol.FLUSH, 0, 1, 0, 0);
      export.awaitPending(1);
      old.request(NbdProtocol.READ, 0, 2, 512, 512);
      try (RawClient young = near()) {
        assertThat(young.read(0, 512)).hasSize(512);
      }
    }
    assertThat(export.calls()).containsExactly("flush", "read 0 512");
  }

  private static void beginToWrite(RawClient client) throws IOException {
    client.send(RawClient.requestBytes(NbdProtocol.WRITE, 0, 1, 512, 512));
  }

  private static void endWriting(RawClient client) throws IOException {
    client.send(ByteBuffer.allocate(512).position(512));
  }

  @Test
  void connectionsFromAllListenersShareOneEventLoop() throws Exception {
    Set<Thread> threads = ConcurrentHashMap.newKeySet();
    MemoryExport noting =
        new MemoryExport("noting", 1 << 20) {
          @Override
          public int flush(ReplyCallback callback) {
            threads.add(Thread.currentThread());
            return DONE;
          }
        };
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    server.add(noting, WriteCacheMode.DURABLE);
    NbdListener another = server.listenUnix(directory.resolve("n"), "noting");
    for (int i = 0; i < 6; i++) {
      for (SocketAddress address :
          List.of(farAddress(), UnixDomainSocketAddress.of(another.address()))) {
        try (RawClient client = RawClient.openSimple("noting", address)) {
          client.request(NbdProtocol.FLUSH, 0, 1, 0, 0);
          client.readResponse(0);
        }
      }
    }
    assertThat(threads).hasSize(1);
  }

  @Test
  void theFirstRemoteWriteClosesEveryOlderConnection() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient oldNear = near();
        RawClient oldFar = far();
        RawClient young = far()) {
      oldFar.writeAndWait(0, BYTES);
      young.read(0, 512);
      oldFar.writeAndWait(512, BYTES);
      young.writeAndWait(1024, BYTES);
      assertThat(oldFar.isClosed()).isTrue();
      assertThat(oldNear.isClosed()).isTrue();
      young.writeAndWait(1536, BYTES);
    }
  }

  @Test
  void aRemoteConnectionIsClosedByTheFirstWriteOfANewerLocalOne() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient oldFar = far();
        RawClient young = near()) {
      oldFar.writeAndWait(0, BYTES);
      young.request(NbdProtocol.TRIM, 0, 1, 0, 512);
      young.readResponse(0);
      assertThat(oldFar.isClosed()).isTrue();
    }
  }

  @Test
  void requestsSentAfterANewerConnectionsFirstWriteAreNotExecuted() throws Exception {
    serve(ONE_REQUEST, WriteCacheMode.VOLATILE);
    try (RawClient old = far();
        RawClient young = far()) {
      export.shut();
      old.write(0, 1, 0, BYTES);
      export.awaitPending(1);
      old.write(0, 2, 512, BYTES);
      young.write(0, 3, 512, BYTES);
      export.awaitPending(2);
      export.open();
      assertThat(young.readResponse(0).cookie()).isEqualTo(3);
      assertThat(old.isClosed()).isTrue();
    }
    assertThat(export.calls()).containsExactly("write 0 512", "write 512 512");
  }

  @Test
  void localConnectionsStayOpen() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient old = near();
        RawClient young = near()) {
      young.writeAndWait(0, BYTES);
      old.writeAndWait(512, BYTES);
      young.writeAndWait(0, BYTES);
    }
  }

  @Test
  void multipleConnectionsAreOfferedOnlyToLocalClients() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    assertThat(flagsAt(nearAddress()) & NbdProtocol.CAN_MULTI_CONN).isNotZero();
    assertThat(flagsAt(farAddress()) & NbdProtocol.CAN_MULTI_CONN).isZero();
  }

  private static int flagsAt(SocketAddress address) throws IOException {
    try (RawClient client = RawClient.connectAndGreet(address)) {
      ByteBuffer notified =
          client
              .sendOption(NbdProtocol.OPT_INFO, RawClient.infoPayload(NbdServerFixture.NAME))
              .getFirst()
              .bytes();
      return notified.getShort(10);
    }
  }

  /** Rule L1. */
  @Test
  void aRemoteWriteIsDurableUnlessTheVolumeSaysOtherwise() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.DURABLE);
    try (RawClient far = far()) {
      far.writeAndWait(0, BYTES);
    }
    try (RawClient near = near()) {
      near.writeAndWait(512, BYTES);
    }
    assertThat(export.calls()).containsExactly("write 0 512 durable", "write 512 512");
  }

  /** Rule L1. */
  @Test
  void aVolatileWriteCacheAcknowledgesRemoteWritesLikeLocalOnes() throws Exception {
    serve(NbdLimits.DEFAULT, WriteCacheMode.VOLATILE);
    try (RawClient far = far()) {
      far.writeAndWait(0, BYTES);
    }
    assertThat(export.calls()).containsExactly("write 0 512");
  }
}
