package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The requests to a volume are counted by kind, whether they are answered immediately or later. */
@Timeout(60)
class NbdMetricsTest {
  private static final int BLOCK = 4096;

  @TempDir Path directory;
  private final AsyncExport late =
      new AsyncExport(NbdServerFixture.NAME, NbdServerFixture.SIZE_BYTES);
  private NbdServerFixture served;

  @BeforeEach
  void serve() throws IOException {
    served = new NbdServerFixture(directory, late);
  }

  @AfterEach
  void stop() {
    served.close();
    late.close();
  }

  private long requests(String kind) {
    return served.meters.get("backstay.nbd.requests").tags(tags(kind)).timer().count();
  }

  private double bytes(String kind) {
    return served.meters.get("backstay.nbd.transferred").tags(tags(kind)).functionCounter().count();
  }

  private double errors(String kind) {
    return served.meters.get("backstay.nbd.errors").tags(tags(kind)).counter().count();
  }

  private static Tags tags(String kind) {
    return Tags.of("volume", NbdServerFixture.NAME, "kind", kind);
  }

  private static void ask(RawClient client, int command, long offset, long length)
      throws IOException {
    client.request(command, 0, 1, offset, length);
    assertThat(client.readResponse(command == NbdProtocol.READ ? (int) length : 0).error())
        .isZero();
  }

  @Test
  void requestsAndBytesAreCountedByKind() throws IOException {
    try (RawClient client = RawClient.openSimple(NbdServerFixture.NAME, served.unixAddress())) {
      for (int i = 0; i < 10; i++) {
        client.writeAndWait(0, new byte[BLOCK]);
        ask(client, NbdProtocol.READ, 0, 2 * BLOCK);
        ask(client, NbdProtocol.TRIM, 0, 3 * BLOCK);
        ask(client, NbdProtocol.WRITE_ZEROES, 0, 4 * BLOCK);
        ask(client, NbdProtocol.FLUSH, 0, 0);
        ask(client, NbdProtocol.CACHE, 0, BLOCK);
      }
    }
    assertThat(requests("write")).isEqualTo(10);
    assertThat(requests("read")).isEqualTo(10);
    assertThat(requests("trim")).isEqualTo(10);
    assertThat(requests("zeroes")).isEqualTo(10);
    assertThat(requests("flush")).isEqualTo(10);
    assertThat(requests("other")).isEqualTo(10);
    assertThat(bytes("write")).isEqualTo(10 * BLOCK);
    assertThat(bytes("read")).isEqualTo(10 * 2 * BLOCK);
    assertThat(bytes("trim")).isEqualTo(10 * 3 * BLOCK);
    assertThat(bytes("zeroes")).isEqualTo(10 * 4 * BLOCK);
  }

  /** As sent by a client with a deep queue. All requests are answered immediately. */
  @Test
  void everyRequestOfABatchIsCounted() throws IOException {
    int depth = 64;
    served.server.removeExport(NbdServerFixture.NAME);
    served.server.add(
        new MemoryExport(NbdServerFixture.NAME, NbdServerFixture.SIZE_BYTES),
        WriteCacheMode.DURABLE);
    try (RawClient client = RawClient.openSimple(NbdServerFixture.NAME, served.tcpAddress())) {
      ByteBuffer all = ByteBuffer.allocate(depth * NbdProtocol.REQUEST_BYTES);
      for (int i = 0; i < depth; i++) {
        all.put(RawClient.requestBytes(NbdProtocol.READ, 0, i, (long) i * BLOCK, BLOCK).flip());
      }
      client.send(all);
      for (int i = 0; i < depth; i++) assertThat(client.readResponse(BLOCK).error()).isZero();
    }
    assertThat(requests("read")).isEqualTo(depth);
    assertThat(bytes("read")).isEqualTo(depth * BLOCK);
  }

  @Test
  void theTimeARequestWaitsForTheVolumeIsMeasured() throws Exception {
    GatedExport gated = new GatedExport();
    try (NbdServerFixture waiting =
            new NbdServerFixture(Files.createDirectory(directory.resolve("w")), gated);
        RawClient client = RawClient.openSimple(NbdServerFixture.NAME, waiting.unixAddress())) {
      gated.shut();
      client.request(NbdProtocol.FLUSH, 0, 1, 0, 0);
      gated.awaitPending(1);
      long begun = System.nanoTime();
      while (System.nanoTime() - begun < 20_000_000) Thread.onSpinWait();
      gated.completeOldest(0);
      assertThat(client.readResponse(0).error()).isZero();
      double total =
          waiting
              .meters
              .get("backstay.nbd.requests")
              .tags(tags("flush"))
              .timer()
              .totalTime(TimeUnit.MILLISECONDS);
      assertThat(total).isGreaterThanOrEqualTo(20);
      gated.open();
    }
  }

  @Test
  void failedAndRejectedRequestsAreCountedSeparately() throws IOException {
    GatedExport gated = new GatedExport();
    gated.fail(Errno.EIO);
    served.server.removeExport(NbdServerFixture.NAME);
    served.server.add(gated, WriteCacheMode.DURABLE);
    try (RawClient client = RawClient.openSimple(NbdServerFixture.NAME, served.tcpAddress())) {
      client.write(0, 1, 0, new byte[BLOCK]);
      assertThat(client.readResponse(0).error()).isEqualTo(Errno.EIO);
      client.request(NbdProtocol.READ, 0, 2, 1, BLOCK);
      assertThat(client.readResponse(0).error()).isEqualTo(Errno.EINVAL);
    }
    assertThat(errors("write")).isEqualTo(1);
    assertThat(errors("read")).isZero();
    assertThat(bytes("write")).isZero();
    assertThat(served.meters.get("backstay.nbd.refused").counter().count()).isEqualTo(1);
  }

  @Test
  void aVolumeThatIsNoLongerServedHasNoMeters() throws IOException {
    try (RawClient client = RawClient.openSimple(NbdServerFixture.NAME, served.unixAddress());
        RawClient other = RawClient.openSimple(NbdServerFixture.NAME, served.tcpAddress())) {
      client.writeAndWait(0, new byte[BLOCK]);
      other.writeAndWait(0, new byte[BLOCK]);
      assertThat(served.meters.get("backstay.nbd.connections").gauge().value()).isEqualTo(2);
    }
    served.server.removeExport(NbdServerFixture.NAME);
    assertThat(served.meters.getMeters())
        .extracting(Meter::getId)
        .extracting(id -> id.getTag("volume"))
        .doesNotContain(NbdServerFixture.NAME);
    served.server.add(late, WriteCacheMode.DURABLE);
    assertThat(requests("write")).isZero();
  }
}
