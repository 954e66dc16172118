package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class TransmissionHandlerTest {
  @TempDir Path directory;
  private final GatedExport export = new GatedExport();
  private NbdServerFixture served;

  @BeforeEach
  void serve() throws IOException {
    served = new NbdServerFixture(directory, export);
  }

  @AfterEach
  void stop() {
    export.open();
    served.close();
  }

  private RawClient simple() throws IOException {
    return RawClient.openSimple(NbdServerFixture.NAME, served.unixAddress());
  }

  private RawClient structured() throws IOException {
    return RawClient.openStructured(NbdServerFixture.NAME, served.tcpAddress());
  }

  private static byte[] pattern(int bytes, int fill) {
    byte[] pattern = new byte[bytes];
    Arrays.fill(pattern, (byte) fill);
    return pattern;
  }

  private static int errorOf(RawClient client, int command, int flags, long offset, long length)
      throws IOException {
    client.request(command, flags, 9, offset, length);
    return client.readResponse((int) length).error();
  }

  /** Rule L9. */
  @Test
  void aConnectedClientCanUseTheNewSpaceOfAGrownExport() throws IOException {
    export.resize(1 << 20);
    try (RawClient simple = simple();
        RawClient structured = structured()) {
      assertThat(errorOf(simple, NbdProtocol.READ, 0, 1 << 20, 512)).isEqualTo(Errno.EINVAL);
      export.resize(2 << 20);
      simple.writeAndWait((2 << 20) - 512, pattern(512, 3));
      assertThat(structured.read((2 << 20) - 512, 512)).isEqualTo(pattern(512, 3));
      assertThat(errorOf(simple, NbdProtocol.READ, 0, 2 << 20, 512)).isEqualTo(Errno.EINVAL);
    }
  }

  @Test
  void requestsMayArriveByteByByte() throws IOException {
    try (RawClient client = structured()) {
      ByteBuffer head = RawClient.requestBytes(NbdProtocol.WRITE, 0, 5, 0, 1024).flip();
      ByteBuffer all = ByteBuffer.allocate(28 + 1024).put(head).put(pattern(1024, 3)).flip();
      while (all.hasRemaining()) client.send(ByteBuffer.allocate(1).put(all.get()));
      assertThat(client.readResponse(0).error()).isZero();
      assertThat(client.read(0, 1024)).isEqualTo(pattern(1024, 3));
    }
  }

  @Test
  void aWriteOfAbsurdLengthClosesTheConnection() throws IOException {
    try (RawClient client = simple()) {
      client.request(NbdProtocol.WRITE, 0, 3, 0, 0xffffffffL);
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void aWrongMagicClosesOnlyThatConnection() throws IOException {
    try (RawClient bad = simple();
        RawClient good = simple()) {
      bad.send(ByteBuffer.allocate(28).putInt(0x12345678).position(28));
      assertThat(bad.isClosed()).isTrue();
      assertThat(good.read(0, 512)).hasSize(512);
    }
  }

  @Test
  void forcedUnitAccessIsDurableAndWriteZeroesFlagsAreForwarded() throws IOException {
    try (RawClient client = structured()) {
      client.write(NbdProtocol.FLAG_FUA, 1, 0, pattern(512, 1));
      client.readResponse(0);
      client.writeAndWait(512, pattern(512, 1));
      assertThat(errorOf(client, NbdProtocol.TRIM, NbdProtocol.FLAG_FUA, 0, 512)).isZero();
      int flags = NbdProtocol.FLAG_NO_HOLE | NbdProtocol.FLAG_FAST_ZERO;
      assertThat(errorOf(client, NbdProtocol.WRITE_ZEROES, flags, 0, 4096)).isZero();
      assertThat(errorOf(client, NbdProtocol.WRITE_ZEROES, NbdProtocol.FLAG_FUA, 0, 4096)).isZero();
      assertThat(errorOf(client, NbdProtocol.CACHE, NbdProtocol.FLAG_FUA, 0, 4096)).isZero();
      assertThat(errorOf(client, NbdProtocol.FLUSH, NbdProtocol.FLAG_FUA, 0, 0)).isZero();
      assertThat(export.calls())
          .containsExactly(
              "write 0 512 durable",
              "write 512 512",
              "trim 0 512 durable",
              "zeroes 0 4096 keep fast",
              "zeroes 0 4096 durable",
              "flush");
    }
  }

  @Test
  void blockStatusMayBeAnsweredLateAndOutOfOrder() throws Exception {
    try (RawClient client = structured()) {
      client.writeAndWait(4096, pattern(4096, 1));
      export.shut();
      client.request(NbdProtocol.BLOCK_STATUS, 0, 4, 0, 8192);
      client.request(NbdProtocol.BLOCK_STATUS, 0, 5, 4096, 4096);
      export.awaitPending(2);
      client.request(NbdProtocol.READ, 0, 6, 4096, 512);
      assertThat(client.readResponse(512).cookie()).isEqualTo(6);
      export.completeNewest();
      RawClient.Response second = client.readResponse(0);
      assertThat(second.cookie()).isEqualTo(5);
      ByteBuffer extents = ByteBuffer.wrap(second.data(), 4, 8);
      assertThat(extents.getInt()).isEqualTo(4096);
      assertThat(extents.getInt()).isZero();
      export.completeOldest(0);
      assertThat(client.readResponse(0).data()).hasSize(4 + 2 * 8);
      client.request(NbdProtocol.BLOCK_STATUS, 0, 7, 0, 8192);
      export.awaitPending(1);
      export.completeOldest(Errno.EIO);
      assertThat(client.readResponse(0).error()).isEqualTo(Errno.EIO);
    }
  }

  /** Rule AT4: the client must send the request again, and an error reply would prevent that. */
  @Test
  void anUnavailableVolumeClosesTheConnectionWithoutAReply() throws Exception {
    try (RawClient client = simple()) {
      export.shut();
      client.write(0, 1, 0, pattern(512, 1));
      export.awaitPending(1);
      export.completeOldest(Errno.ESHUTDOWN);
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void aVolumeErrorFailsOnlyThatRequest() throws IOException {
    export.fail(Errno.EIO);
    for (RawClient client : List.of(simple(), structured())) {
      try (client) {
        client.write(0, 1, 0, pattern(512, 1));
        assertThat(client.readResponse(0).error()).isEqualTo(Errno.EIO);
        assertThat(errorOf(client, NbdProtocol.FLUSH, 0, 0, 0)).isEqualTo(Errno.EIO);
        assertThat(client.read(0, 512)).hasSize(512);
      }
    }
  }

  @Test
  void aReadOnlyExportIsReadAndNotWritten() throws IOException {
    export.isReadOnly = true;
    try (RawClient client = structured()) {
      client.write(0, 1, 0, pattern(512, 1));
      assertThat(client.readResponse(0).error()).isEqualTo(Errno.EPERM);
      assertThat(errorOf(client, NbdProtocol.TRIM, 0, 0, 512)).isEqualTo(Errno.EPERM);
      assertThat(errorOf(client, NbdProtocol.WRITE_ZEROES, 0, 0, 512)).isEqualTo(Errno.EPERM);
      assertThat(client.read(0, 512)).hasSize(512);
      assertThat(export.calls()).containsExactly("read 0 512");
    }
    try (RawClient client = RawClient.connectAndGreet(served.unixAddress())) {
      ByteBuffer notified =
          client
              .sendOption(NbdProtocol.OPT_INFO, RawClient.infoPayload(NbdServerFixture.NAME))
              .getFirst()
              .bytes();
      int flags = notified.getShort(10);
      assertThat(flags & NbdProtocol.READ_ONLY).isNotZero();
      assertThat(flags & (NbdProtocol.SEND_TRIM | NbdProtocol.SEND_WRITE_ZEROES)).isZero();
    }
  }

  @Test
  void anExportClosesOnlyAfterFinishingTheRequestsOfDisconnectedClients() throws Exception {
    export.shut();
    try (RawClient client = structured()) {
      client.write(0, 1, 0, pattern(512, 1));
      export.awaitPending(1);
    }
    Thread removal =
        Thread.startVirtualThread(() -> served.server.removeExport(NbdServerFixture.NAME));
    assertThat(export.pendingCount()).isEqualTo(1);
    export.open();
    removal.join();
    assertThat(served.server.bytesInFlight()).isZero();
  }

  @Test
  void answersMayComeLaterAndInAnyOrder() throws IOException, InterruptedException {
    export.shut();
    try (RawClient client = structured()) {
      for (int i = 0; i < 3; i++) client.write(0, i, i * 512L, pattern(512, i));
      export.awaitPending(3);
      assertThat(client.read(0, 512)).hasSize(512);
      export.completeNewest();
      assertThat(client.readResponse(0).cookie()).isEqualTo(2);
      export.completeOldest(Errno.ENOSPC);
      RawClient.Response first = client.readResponse(0);
      assertThat(first.cookie()).isZero();
      assertThat(first.error()).isEqualTo(Errno.ENOSPC);
      Export.ReplyCallback last = export.completeNewest();
      assertThat(client.readResponse(0).cookie()).isEqualTo(1);
      assertThatThrownBy(() -> last.complete(0)).isInstanceOf(IllegalStateException.class);
    }
  }

  @Test
  void aDisconnectingClientGetsItsPendingAnswers() throws IOException, InterruptedException {
    export.shut();
    try (RawClient client = structured()) {
      client.write(0, 1, 0, pattern(512, 1));
      client.request(NbdProtocol.DISCONNECT, 0, 0, 0, 0);
      export.awaitPending(1);
      export.open();
      assertThat(client.readResponse(0).cookie()).isEqualTo(1);
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void answersForAClosedConnectionAreHarmless() throws IOException, InterruptedException {
    export.shut();
    try (RawClient client = structured()) {
      for (int i = 0; i < 3; i++) client.write(0, i, i * 512L, pattern(512, i));
      export.awaitPending(3);
    }
    try (RawClient other = simple()) {
      export.open();
      assertThat(other.read(0, 512)).isEqualTo(pattern(512, 0));
      // One more read, so that the event loop has finished its last round.
      other.read(0, 512);
      assertThat(served.server.bytesInFlight()).isZero();
    }
  }
}
