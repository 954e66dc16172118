package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.ContinuousWriter;
import io.backstay.cli.harness.WorkloadVolume;
import io.backstay.nbd.NbdClient;
import io.backstay.nbd.RawClient;
import io.backstay.platform.Env;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/** A logged volume of a real group, and comparisons of its points with what a client wrote. */
final class ContinuousVolume extends WorkloadVolume {
  static final int MEBIBYTES = 24;
  static final long SIZE = (long) MEBIBYTES * SeededVolumes.MIB;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(300);

  /** Long enough even if every check is slow because a server does not answer. */
  private static final Duration AWAIT_MAX = Duration.ofMinutes(2);

  private final LiveGroup group;
  private final String name;
  private final List<String> archives;
  private int targets;

  private ContinuousVolume(LiveGroup group, String name, List<String> archives, long seed) {
    super(group, name, SIZE, new SplittableRandom(seed));
    this.group = group;
    this.name = name;
    this.archives = archives;
  }

  /**
   * Adds a volume with a cut every second. The client writes from the beginning.
   *
   * @param archives the first is the primary
   * @param more options of {@code volume add}; a device has {@link #SIZE}
   */
  static ContinuousVolume add(
      LiveGroup group, String name, List<String> archives, long seed, String... more)
      throws Exception {
    List<String> options = new ArrayList<>(List.of(more));
    if (!options.contains("--device")) options.addAll(List.of("--size", MEBIBYTES + "M"));
    options.addAll(List.of("--tail-size", "8M", "--cut-interval", "1s"));
    options.addAll(List.of("--archive", String.join(",", archives)));
    ContinuousVolume volume = new ContinuousVolume(group, name, archives, seed);
    volume.addToGroup(options.toArray(String[]::new));
    volume.writes().start();
    return volume;
  }

  ContinuousWriter<?> writes() {
    return writer().continuousWriter();
  }

  /**
   * Makes a full backup, and waits for its replications to the other archives. They hold a point
   * until they finish.
   */
  void backUp() {
    group.runChecked("backup", "full", name);
    for (String archive : archives.subList(1, archives.size()))
      group.runChecked("run", "wait", "replicate/%s/%s".formatted(name, archive));
  }

  @Override
  public JsonNode fetchStatus() {
    return group.runChecked("volume", "show", name).path("volume");
  }

  /** The state of one archive, as {@code status} shows it. */
  JsonNode archiveStatus(String archive) throws IOException, InterruptedException {
    for (JsonNode hop : fetchStatus().path("hops").path("archives"))
      if (hop.path("server").asText().equals(archive)) return hop;
    throw new AssertionError(archive + " is no archive of " + name);
  }

  /** The newest gid that the archive can restore; lower than all gids if it did not answer. */
  long newestGid(String archive) throws IOException, InterruptedException {
    return archiveStatus(archive).path("newestRestorable").path("gid").asLong(-1);
  }

  /** Takes a snapshot, waits until it is restorable, and returns its gid. */
  long snapshot(String label) throws IOException, InterruptedException {
    JsonNode taken = group.runChecked("snapshot", "take", name, "--label", label);
    assertThat(taken.path("restorable").asBoolean()).as("%s", taken).isTrue();
    return taken.path("gid").asLong();
  }

  /** Stops the client, and waits until every archive can restore the present state. */
  void stopAndAwaitArchives() throws IOException, InterruptedException {
    writes().pause();
    long end = snapshot("end");
    for (String archive : archives)
      await(archive + " has the end of " + name, () -> newestGid(archive) >= end);
  }

  /** A condition that eventually becomes true. */
  interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  void await(String what, Condition condition) throws IOException, InterruptedException {
    long begun = Env.system().nanoTime();
    while (!condition.holds()) {
      if (Env.system().nanoTime() - begun > AWAIT_MAX.toNanos())
        throw new AssertionError("not seen: %s%n%s%s".formatted(what, fetchStatus(), group.logs()));
      Env.system().sleep(POLL_INTERVAL);
    }
  }

  /** A restorable point in an archive's list. */
  record Point(String archive, long gid, Instant time) {}

  List<Point> points(String archive) throws IOException, InterruptedException {
    List<Point> points = new ArrayList<>();
    for (JsonNode point : group.runChecked("point", "list", name, "--archive", archive))
      points.add(
          new Point(
              archive, point.path("gid").asLong(), Instant.parse(point.path("time").asText())));
    return points;
  }

  /**
   * Waits until each archive has this number of points. An archive that was just killed may not
   * answer yet.
   */
  void awaitPoints(int number) throws IOException, InterruptedException {
    for (String archive : archives) {
      String[] list = {"point", "list", name, "--archive", archive};
      await(
          number + " points at " + archive,
          () -> {
            LiveGroup.CommandResult answer = group.backstay(list);
            return answer.exitCode() == 0 && answer.json().size() >= number;
          });
    }
  }

  /** The newest point of each archive, and random others, sorted by time. */
  List<Point> choose(int images, Random random) throws IOException, InterruptedException {
    List<Point> chosen = new ArrayList<>();
    for (String archive : archives) {
      List<Point> points = points(archive);
      chosen.add(points.removeLast());
      for (int i = 1; i < images / archives.size(); i++)
        chosen.add(points.remove(random.nextInt(points.size())));
    }
    chosen.sort(Comparator.comparing(Point::time).thenComparing(Point::gid));
    return chosen;
  }

  /** The result of a restore, and the restored file. */
  record RestoredImage(JsonNode answer, byte[] image) {
    Instant time() {
      return Instant.parse(answer.path("time").asText());
    }

    long gid() {
      return answer.path("gid").asLong();
    }
  }

  RestoredImage restore(String... options) throws IOException, InterruptedException {
    Path target = newTarget();
    JsonNode answer = group.runChecked(restoring(target, options));
    byte[] image = Files.readAllBytes(target);
    Files.delete(target);
    return new RestoredImage(answer, image);
  }

  /** A restore that may be refused. */
  LiveGroup.CommandResult tryRestore(String... options) {
    return group.backstay(restoring(newTarget(), options));
  }

  private Path newTarget() {
    return group.directory().resolveSibling(name + "-" + targets++ + ".img");
  }

  private String[] restoring(Path target, String... options) {
    List<String> line = new ArrayList<>(List.of("restore", name, "--to", target.toString()));
    line.addAll(List.of(options));
    return line.toArray(String[]::new);
  }

  byte[] restoredBytes(Point point) throws IOException, InterruptedException {
    return restore("--gid", Long.toString(point.gid), "--archive", point.archive).image;
  }

  /** The content of an export of the point. */
  byte[] exportedBytes(Point point) throws IOException, InterruptedException {
    String gid = Long.toString(point.gid);
    JsonNode export =
        group.runChecked("export", "open", name, "--gid", gid, "--archive", point.archive);
    byte[] image = read(export);
    close(export);
    return image;
  }

  static byte[] read(JsonNode export) throws IOException {
    try (RawClient client = client(export)) {
      return read(client);
    }
  }

  private static byte[] read(RawClient client) throws IOException {
    byte[] image = new byte[Math.toIntExact(SIZE)];
    for (int at = 0; at < SIZE; at += SeededVolumes.MIB)
      System.arraycopy(client.read(at, SeededVolumes.MIB), 0, image, at, SeededVolumes.MIB);
    return image;
  }

  static RawClient client(JsonNode export) throws IOException {
    return client(export.path("nbdUri").asText());
  }

  private static RawClient client(String uri) throws IOException {
    return RawClient.openSimple(NbdClient.parseExportName(uri), NbdClient.parseSocketAddress(uri));
  }

  void close(JsonNode export) throws IOException, InterruptedException {
    String server = export.path("archive").asText();
    String closed = export.path("name").asText();
    group.runChecked("export", "close", name, closed, "--archive", server, "--yes");
  }

  /** Compares an image with the writes up to that moment. */
  void assertWritten(Instant moment, byte[] image) throws IOException {
    assertThat(writer().findDifference(moment, new ByteArrayInputStream(image))).isEmpty();
  }

  /**
   * Checks half of the points by restoring them and the other half by exporting them, in the same
   * way for each archive.
   */
  void assertImagesAreWhatWasWritten(int images, Random random)
      throws IOException, InterruptedException {
    int compared = 0;
    for (Point point : choose(images, random)) {
      byte[] image = compared++ % 2 == 0 ? restoredBytes(point) : exportedBytes(point);
      assertWritten(point.time, image);
    }
  }

  /** Stops the client, and checks that each storage of the volume has every byte. */
  void assertStoragesAreEqual() throws Exception {
    writes().pause();
    for (String storage : writer().storages())
      try (RawClient client = client(nbdUri(storage))) {
        assertWritten(Instant.MAX, read(client));
      }
  }

  /** The directory with a server's data of the volume. */
  Path directoryAt(String server, String role) {
    return group.directory().resolve("servers/%s/%s/volumes/%s".formatted(server, role, name));
  }
}
