package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.harness.VolumeWriter;
import io.backstay.nbd.NbdClient;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/** A logged volume on one of several hosts, with a local client that writes continuously. */
final class HostVolume implements AutoCloseable {
  private static final int MEBIBYTES = 16;
  private static final long SIZE = (long) MEBIBYTES * SeededVolumes.MIB;
  private static final Duration BETWEEN_WRITES = Duration.ofMillis(40);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final Duration AWAIT_MAX = Duration.ofMinutes(4);

  private final RealHosts hosts;
  private final String name;
  private final List<String> archives;
  private final VolumeWriter writer;

  private HostVolume(RealHosts hosts, String name, List<String> archives, VolumeWriter writer) {
    this.hosts = hosts;
    this.name = name;
    this.archives = archives;
    this.writer = writer;
  }

  /** Adds the volume, starts the client, and makes a full backup at each archive. */
  static HostVolume add(
      RealHosts hosts, String name, String host, String storage, String... archives)
      throws IOException, InterruptedException {
    hosts.succeed(
        "h1",
        List.of(
            "backstay volume add %s --server %s --size %dM --tail-size 8M --archive %s --release-on archive"
                .formatted(name, storage, MEBIBYTES, String.join(",", archives))));
    String uri = json(hosts, "h1", "volume show " + name).path("volume").path("nbdUri").asText();
    String socket = NbdClient.parseSocketAddress(uri).getPath().toString();
    VolumeWriter writer =
        new VolumeWriter(name, SIZE, new SplittableRandom(name.hashCode()), Env.system());
    writer.addStorage(storage, () -> uri.replace(socket, hosts.pathOn(host, socket).toString()));
    writer.continuousWriter().setWriteInterval(BETWEEN_WRITES);
    writer.flushEachWrite();
    writer.continuousWriter().start();
    for (String archive : archives)
      hosts.succeed("h1", List.of("backstay backup full %s --archive %s".formatted(name, archive)));
    return new HostVolume(hosts, name, List.of(archives), writer);
  }

  private static JsonNode json(RealHosts hosts, String host, String command)
      throws IOException, InterruptedException {
    return Cbor.jsonMapper().readTree(hosts.succeed(host, List.of("backstay -o json " + command)));
  }

  /** Waits until each archive can restore everything written so far. */
  void awaitProtected() throws IOException, InterruptedException {
    Instant now = Env.system().now();
    writer.continuousWriter().awaitMoreWrites(1);
    long end = Env.system().nanoTime() + AWAIT_MAX.toNanos();
    for (String archive : archives) {
      while (points("h1", archive).getLast().time.isBefore(now)) {
        assertThat(Env.system().nanoTime())
            .as("%s lacks changes of %s", archive, name)
            .isLessThan(end);
        Env.system().sleep(POLL_INTERVAL);
      }
    }
  }

  private record Point(String archive, long gid, Instant time) {}

  private List<Point> points(String from, String archive) throws IOException, InterruptedException {
    List<Point> points = new ArrayList<>();
    for (JsonNode point : json(hosts, from, "point list %s --archive %s".formatted(name, archive)))
      points.add(
          new Point(
              archive, point.path("gid").asLong(), Instant.parse(point.path("time").asText())));
    return points;
  }

  private InputStream restored(String on, Point point) throws IOException, InterruptedException {
    String to = "/%s-%s-%d".formatted(name, point.archive, point.gid);
    String line = "restore %s --gid %d --archive %s --to %s";
    json(hosts, on, line.formatted(name, point.gid, point.archive, to));
    byte[] image = Files.readAllBytes(hosts.pathOn(on, to));
    hosts.succeed(on, List.of("rm " + to));
    return new ByteArrayInputStream(image);
  }

  /** Compares the newest point and a random one of each archive with what was written. */
  void assertPointsAreWhatWasWritten(Random random) throws IOException, InterruptedException {
    List<Point> chosen = new ArrayList<>();
    for (String archive : archives) {
      List<Point> points = points("h1", archive);
      chosen.add(points.removeLast());
      chosen.add(points.get(random.nextInt(points.size())));
    }
    for (Point point : chosen) assertIsWhatWasWritten(point);
  }

  /**
   * Later writes would soon overwrite a write that was lost at this moment, and so hide the loss.
   */
  void assertFirstPointAfter(Instant moment) throws IOException, InterruptedException {
    assertIsWhatWasWritten(
        points("h1", archives.getFirst()).stream()
            .filter(point -> point.time.isAfter(moment))
            .findFirst()
            .orElseThrow());
  }

  private void assertIsWhatWasWritten(Point point) throws IOException, InterruptedException {
    assertThat(writer.findDifference(point.time, restored("h1", point)))
        .as("%s of %s", point, name)
        .isEmpty();
  }

  /**
   * Compares a volume that was recovered after the loss of its host with the last point before the
   * loss.
   *
   * @return the time span of the newest writes that is missing
   */
  Duration assertRecovered(Instant lost, String on) throws IOException, InterruptedException {
    List<Point> points = points(on, archives.getFirst());
    Point last = points.stream().filter(point -> point.time.isBefore(lost)).toList().getLast();
    assertThat(writer.findDifference(last.time, restored(on, points.getLast())))
        .as("%s after the loss, from %s", name, last)
        .isEmpty();
    return Duration.between(last.time, writer.continuousWriter().writes().getLast().acknowledged());
  }

  @Override
  public void close() {
    writer.close();
  }
}
