package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class LimitsIT {
  private static final int KIB = 1024;
  private static final int MIB = 1024 * KIB;

  /** Maximum size of one socket read. A limit may be exceeded by this much. */
  private static final int READ_BYTES = 256 * KIB;

  @TempDir Path directory;
  private final GatedExport export = new GatedExport();
  private NbdServerFixture served;

  @AfterEach
  void stop() {
    export.open();
    served.close();
  }

  private void serve(long connectionBytes, long totalBytes, int requests) throws IOException {
    serve(connectionBytes, totalBytes, requests, Env.system());
  }

  private void serve(long connectionBytes, long totalBytes, int requests, Env env)
      throws IOException {
    NbdLimits limits =
        new NbdLimits(
            MIB,
            connectionBytes,
            totalBytes,
            requests,
            64 * KIB,
            4,
            8,
            4096,
            Duration.ofSeconds(1),
            2);
    served = new NbdServerFixture(directory, export, limits, env);
  }

  private RawClient client() throws IOException {
    return RawClient.openSimple(NbdServerFixture.NAME, served.tcpAddress());
  }

  /** Sends this number of writes from its own thread and reads the answers. */
  private Thread writer(RawClient client, int count, int bytes) {
    return Thread.startVirtualThread(() -> {
      try {
        for (int i = 0; i < count; i++) client.write(0, i, 0, new byte[bytes]);
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    });
  }

  @Test
  void aConnectionIsPausedWhileTooManyBytesArePending() throws Exception {
    serve(64 * KIB, 64 * MIB, 100_000);
    int count = 2000;
    export.shut();
    try (RawClient client = client();
        RawClient other = client()) {
      Thread writer = writer(client, count, 4 * KIB);
      export.awaitPending(16);
      // The other client is served meanwhile.
      assertThat(other.read(0, 512)).hasSize(512);
      for (int i = 0; i < count; i++) {
        export.awaitPending(1);
        export.completeOldest(0);
        client.readResponse(0);
      }
      writer.join();
      assertThat(export.pendingMax() * 4 * KIB).isLessThanOrEqualTo(64 * KIB);
      other.read(0, 512);
    }
    assertThat(served.server.bytesInFlight()).isZero();
  }

  @Test
  void aConnectionIsPausedWhileTooManyRequestsArePending() throws Exception {
    serve(64 * MIB, 64 * MIB, 10);
    int count = 20_000;
    export.shut();
    try (RawClient client = client()) {
      Thread writer =
          Thread.startVirtualThread(() -> {
            try {
              for (int i = 0; i < count; i++) client.request(NbdProtocol.FLUSH, 0, i, 0, 0);
            } catch (IOException e) {
              throw new AssertionError(e);
            }
          });
      for (int i = 0; i < count; i++) {
        export.awaitPending(1);
        export.completeOldest(0);
        client.readResponse(0);
      }
      writer.join();
      assertThat(export.pendingMax()).isLessThanOrEqualTo(10);
    }
  }

  @Test
  void allConnectionsPauseAtTheGlobalLimitAndThenResume() throws Exception {
    serve(64 * MIB, 256 * KIB, 100_000);
    export.shut();
    List<RawClient> clients = new ArrayList<>();
    List<Thread> writers = new ArrayList<>();
    for (int i = 0; i < 4; i++) clients.add(client());
    for (RawClient client : clients) writers.add(writer(client, 20, 100 * KIB / 512 * 512));
    for (int i = 0; i < 80; i++) {
      export.awaitPending(1);
      assertThat(served.server.bytesInFlight()).isLessThan(256 * KIB + 5L * READ_BYTES);
      export.completeOldest(0);
    }
    for (RawClient client : clients) {
      for (int i = 0; i < 20; i++) client.readResponse(0);
      client.read(0, 512);
      client.close();
    }
    for (Thread writer : writers) writer.join();
    assertThat(served.server.bytesInFlight()).isZero();
  }

  @Test
  void partlyReceivedLargeWritesDoNotDeadlock() throws Exception {
    serve(64 * MIB, 256 * KIB, 100);
    List<RawClient> clients = new ArrayList<>();
    for (int i = 0; i < 4; i++) clients.add(client());
    for (RawClient client : clients) {
      client.send(RawClient.requestBytes(NbdProtocol.WRITE, 0, 1, 0, MIB));
      client.send(ByteBuffer.allocate(MIB / 4).position(MIB / 4));
    }
    List<Thread> rest = new ArrayList<>();
    for (RawClient client : clients) {
      rest.add(
          Thread.startVirtualThread(() -> {
            try {
              client.send(ByteBuffer.allocate(MIB * 3 / 4).position(MIB * 3 / 4));
            } catch (IOException e) {
              throw new AssertionError(e);
            }
          }));
    }
    for (RawClient client : clients) assertThat(client.readResponse(0).error()).isZero();
    for (Thread thread : rest) thread.join();
    for (RawClient client : clients) client.read(0, 512);
    assertThat(served.server.bytesInFlight()).isZero();
    for (RawClient client : clients) client.close();
  }

  @Test
  void aClientIsPausedUntilItReadsItsAnswers() throws Exception {
    serve(64 * MIB, 64 * MIB, 100_000);
    int count = 1000;
    try (RawClient client = client()) {
      Thread asker =
          Thread.startVirtualThread(() -> {
            try {
              for (int i = 0; i < count; i++) client.request(NbdProtocol.READ, 0, i, 0, 16 * KIB);
            } catch (IOException e) {
              throw new AssertionError(e);
            }
          });
      for (int i = 0; i < count; i++)
        assertThat(client.readResponse(16 * KIB).cookie()).isEqualTo(i);
      asker.join();
    }
  }

  @Test
  void manyLargeReadsInOneBatchNeedNoMoreMemoryThanAFew() throws Exception {
    serve(64 * MIB, 64 * MIB, 100_000);
    int count = 500;
    ByteBuffer all = ByteBuffer.allocate(count * NbdProtocol.REQUEST_BYTES);
    for (int i = 0; i < count; i++) {
      all.put(RawClient.requestBytes(NbdProtocol.READ, 0, i, 0, MIB).flip());
    }
    try (RawClient client = client();
        RawClient other = RawClient.openSimple(NbdServerFixture.NAME, served.unixAddress())) {
      client.send(all);
      other.read(0, 512);
      other.read(0, 512);
      for (int i = 0; i < count; i++) {
        assertThat(client.readResponse(MIB).cookie()).isEqualTo(i);
        if (i % 100 == 0) assertThat(served.server.memoryBytes()).isLessThan(48L * MIB);
      }
    }
  }

  @Test
  @Tag("system")
  void aClientThatReadsNoAnswersIsDisconnectedWhenItsMemoryIsNeeded() throws Exception {
    serve(64 * MIB, MIB, 100);
    try (RawClient deaf = client();
        RawClient other = client()) {
      for (int i = 0; i < 16; i++) deaf.request(NbdProtocol.READ, 0, i, 0, MIB);
      for (int i = 0; i < 16; i++) assertThat(other.read(0, MIB)).hasSize(MIB);
    }
  }

  /**
   * Otherwise, a client could block the clients of all other volumes, without a certificate for
   * them.
   */
  @Test
  void aClientThatTricklesBytesIsDisconnectedWhenItsMemoryIsNeeded() throws Exception {
    Env faster =
        new ForwardingEnv(Env.system()) {
          @Override
          public long nanoTime() {
            return 20 * delegate.nanoTime();
          }
        };
    serve(64 * MIB, MIB / 2, 100, faster);
    try (RawClient slow = client();
        RawClient other = client()) {
      slow.send(RawClient.requestBytes(NbdProtocol.WRITE, 0, 1, 0, MIB));
      slow.send(ByteBuffer.allocate(MIB * 3 / 4).position(MIB * 3 / 4));
      Thread sending = Thread.startVirtualThread(() -> sendSlowly(slow));
      while (served.server.bytesInFlight() < MIB * 3 / 4) Thread.onSpinWait();
      assertThat(other.read(0, 512)).hasSize(512);
      sending.join();
    }
  }

  private static void sendSlowly(RawClient client) {
    try {
      for (int i = 0; i < MIB / 4 - 1; i++) {
        client.send(ByteBuffer.allocate(1).position(1));
        LockSupport.parkNanos(50_000_000);
      }
    } catch (IOException e) {
      // The server closed the connection.
    }
  }

  @Test
  void eachExportHasAConnectionLimit() throws Exception {
    serve(MIB, MIB, 10);
    served.server.add(new MemoryExport("other", MIB), WriteCacheMode.DURABLE);
    List<RawClient> clients = new ArrayList<>();
    for (int i = 0; i < 4; i++) clients.add(client());
    assertThatThrownBy(this::client).hasMessageContaining("vol0 has 4 connections, the limit");
    try (RawClient other = RawClient.openSimple("other", served.tcpAddress())) {
      assertThat(other.read(0, 512)).hasSize(512);
    }
    for (RawClient client : clients) {
      assertThat(client.read(0, 512)).hasSize(512);
      client.close();
    }
    clientThatMayHaveToAskAgain().close();
  }

  /** The server notices closed connections only after some time, so this retries. */
  private RawClient clientThatMayHaveToAskAgain() {
    while (true) {
      try {
        return client();
      } catch (IOException e) {
        assertThat(e).hasMessageContaining("the limit");
      }
    }
  }

  @Test
  void aWaitingClientThatLeavesFreesItsSlot() throws Exception {
    serve(MIB, MIB, 1);
    try (RawClient old = client()) {
      export.shut();
      old.write(0, 1, 0, new byte[512]);
      export.awaitPending(1);
      old.write(0, 2, 512, new byte[512]);
      for (int i = 0; i < 20; i++) {
        try (RawClient impatient = RawClient.connectAndGreet(served.unixAddress())) {
          impatient.send(
              NbdSocket.encodeOption(
                  NbdProtocol.OPT_GO, RawClient.infoPayload(NbdServerFixture.NAME)));
        }
      }
      export.open();
      clientThatMayHaveToAskAgain().close();
    }
  }

  @Test
  void idleConnectionsDoNotLockOthersOut() throws Exception {
    serve(MIB, MIB, 10);
    List<RawClient> silent = new ArrayList<>();
    for (int i = 0; i < 20; i++) silent.add(RawClient.connect(served.tcpAddress()));
    try (RawClient client = client()) {
      assertThat(client.read(0, 512)).hasSize(512);
    }
    silent.getFirst().read(18);
    assertThat(silent.getFirst().isClosed()).isTrue();
    for (RawClient rawClient : silent) rawClient.close();
  }

  @Test
  void endlessOrOversizedOptionsCloseTheConnection() throws Exception {
    serve(MIB, MIB, 10);
    try (RawClient client = RawClient.connectAndGreet(served.unixAddress())) {
      for (int i = 0; i < 8; i++) client.sendOption(NbdProtocol.OPT_LIST);
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_LIST, new byte[0]));
      assertThat(client.isClosed()).isTrue();
    }
    try (RawClient client = RawClient.connectAndGreet(served.unixAddress())) {
      client.send(NbdSocket.encodeOption(NbdProtocol.OPT_LIST, new byte[4097]));
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void aClientThatChoosesNoExportInTimeIsDisconnected() throws Exception {
    serve(MIB, MIB, 10);
    try (RawClient silent = RawClient.connect(served.unixAddress());
        RawClient greeted = RawClient.connectAndGreet(served.tcpAddress());
        RawClient chosen = client()) {
      silent.read(18);
      assertThat(silent.isClosed()).isTrue();
      assertThat(greeted.isClosed()).isTrue();
      assertThat(chosen.read(0, 512)).hasSize(512);
    }
  }

  @Test
  void requestLengthIsLimited() throws Exception {
    serve(64 * MIB, 64 * MIB, 10);
    try (RawClient client = client()) {
      client.writeAndWait(0, new byte[MIB]);
      assertThatThrownBy(() -> client.writeAndWait(0, new byte[MIB + 512]))
          .hasMessageContaining("22");
      assertThat(client.read(0, MIB)).hasSize(MIB);
    }
  }
}
