package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.nbd.NbdBlockDevice;
import io.backstay.nbd.NbdClient;
import io.backstay.nbd.NbdConnector;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * Two logged volumes on two storage servers, and a client that writes record 1, 2, 3 and so on to
 * them in turn. Each record replaces the volume's previous one and follows the acknowledgement of
 * its predecessor, so at any instant the two volumes have consecutive numbers.
 */
final class NumberedRecordWriter implements AutoCloseable {
  static final List<String> VOLUMES = List.of("vol0", "vol1");

  /** Much shorter than a step of the snapshot, but leaves processor time for the servers. */
  private static final Duration RATE_LIMITER = Duration.ofNanos(200_000);

  private static final Duration RECONNECT_EVERY = Duration.ofMillis(50);

  private final LiveGroup group;
  private final List<String> addresses = new ArrayList<>();

  private final Thread writer;
  private volatile long acknowledged;
  private volatile boolean stopped;

  NumberedRecordWriter(LiveGroup group) {
    this.group = group;
    for (String volume : VOLUMES) {
      String storage = "s" + addresses.size();
      group.runChecked(
          "volume",
          "add",
          volume,
          "--kind",
          "logged",
          "--size",
          "1M",
          "--log-size",
          "256M",
          "--server",
          storage);
      group.runChecked("backup", "full", volume);
      addresses.add(group.runChecked("volume", "show", volume).at("/volume/nbdUri").asText());
    }
    writer = Thread.ofPlatform().start(this::keepWriting);
  }

  private void keepWriting() {
    while (!stopped) {
      try (NbdClient even = NbdClient.connect(addresses.get(0));
          NbdClient odd = NbdClient.connect(addresses.get(1))) {
        while (!stopped) writeNext(acknowledged % 2 == 0 ? odd : even);
      } catch (IOException e) {
        LockSupport.parkNanos(RECONNECT_EVERY.toNanos()); // A storage server is restarting.
      }
    }
  }

  private void writeNext(NbdClient client) throws IOException {
    long next = acknowledged + 1;

    client.write(ByteBuffer.allocate(512).putLong(next).array(), 0);
    acknowledged = next;
    LockSupport.parkNanos(RATE_LIMITER.toNanos());
  }

  /** Waits for a new record, and returns its number. */
  long awaitNext() throws InterruptedException {
    long before = acknowledged;
    while (acknowledged == before) assertThat(writer.join(Duration.ofMillis(1))).isFalse();
    return acknowledged;
  }

  /**
   * Checks that both volumes have a point of this instant, and that no record is missing from them.
   *
   * @param atLeast a record that was acknowledged before the snapshot was requested
   * @param option an option of {@code export} that selects the point
   */
  void assertOneInstant(long atLeast, String option, String value) throws IOException {
    long even = recordIn("vol0", option, value);
    long odd = recordIn("vol1", option, value);
    assertThat(Math.abs(even - odd)).as("%s has records %d and %d", value, even, odd).isOne();
    assertThat(Math.max(even, odd)).isGreaterThanOrEqualTo(atLeast);
  }

  private long recordIn(String volume, String option, String value) throws IOException {
    JsonNode export = group.runChecked("export", "open", volume, option, value);
    String name = export.path("name").asText();
    ByteBuffer sector = ByteBuffer.allocate(512);
    try (NbdBlockDevice disk =
        NbdBlockDevice.connect(
            NbdConnector.of(NbdClient.parseSocketAddress(export.path("nbdUri").asText())), name)) {
      disk.read(0, sector);
    }
    group.runChecked("export", "close", volume, name);
    return sector.getLong(0);
  }

  @Override
  public void close() {
    stopped = true;
  }
}
