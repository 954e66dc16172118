package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.nbd.NbdBlockDevice;
import io.backstay.nbd.NbdClient;
import io.backstay.nbd.NbdConnector;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.function.Executable;

/** A group of real processes beside a {@link TestVm}. */
final class VmGroup implements AutoCloseable {
  private final Path directory;
  private final TestVm vm;
  private final LiveGroup group;

  private VmGroup(Path directory, TestVm vm) {
    this.directory = directory;
    this.vm = vm;
    this.group = new LiveGroup(directory.resolve("group"));
  }

  static VmGroup up(Path directory, TestVm vm, String... options) throws Exception {
    VmGroup group = new VmGroup(directory, vm);
    List<String> up =
        List.of("up", "--gateways", "0", "--while", Long.toString(ProcessHandle.current().pid()));
    group.runForked(Stream.concat(up.stream(), Stream.of(options)).toArray(String[]::new));
    return group;
  }

  /** Runs a command in this process. */
  LiveGroup.CommandResult backstay(String... arguments) {
    return group.backstay(arguments);
  }

  /**
   * Runs a command in its own process, so that the servers it starts find the test's {@code virsh}.
   */
  JsonNode runForked(String... arguments) throws Exception {
    int exit = exit(arguments);
    assertThat(exit).as(Files.readString(directory.resolve("err"))).isZero();
    return Cbor.jsonMapper().readTree(directory.resolve("out").toFile());
  }

  /** Like {@link #runForked}, for a command that must fail. Returns all of its output. */
  String runExpectingError(String... arguments) throws Exception {
    assertThat(exit(arguments)).isNotZero();
    return Files.readString(directory.resolve("out")) + Files.readString(directory.resolve("err"));
  }

  private int exit(String... arguments) throws Exception {
    List<String> line = new ArrayList<>(ProcessLauncher.fromCurrentProcess().baseCommand());
    line.addAll(List.of("-o", "json"));
    line.addAll(List.of(arguments));
    Path out = directory.resolve("out");
    Path err = directory.resolve("err");
    ProcessBuilder builder =
        new ProcessBuilder(line).redirectOutput(out.toFile()).redirectError(err.toFile());
    builder.environment().put("PATH", vm.path());
    builder.environment().put("BACKSTAY_DIR", directory.resolve("group").toString());
    builder.environment().put("XDG_CONFIG_HOME", vm.directory().toString());
    builder.environment().put("LC_ALL", "C.UTF-8");
    return builder.start().waitFor();
  }

  /** The kinds of problem that {@code doctor} finds. */
  List<String> findings() {
    return backstay("doctor").json().path("findings").findValuesAsText("kind");
  }

  long pid(String server) throws InterruptedException {
    return group.pid(server);
  }

  /** Sends SIGKILL. The supervisor restarts the server. */
  void kill(String server) throws InterruptedException {
    group.kill(server);
  }

  /** The Java API of the group. The caller must close it. */
  LocalGroup local() {
    return LocalGroup.of(group.directory());
  }

  boolean isUp(String server) {
    return LiveGroup.state(group.status(), server).equals("UP");
  }

  void withoutRestarts(Executable steps) throws Throwable {
    group.withoutRestarts(steps);
  }

  /** The archive may have been killed right after a backup. */
  void awaitArchive(String volume) {
    Await.until("an answer", () -> backstay("point", "list", volume).exitCode() == 0);
  }

  /** The gids of a volume's points by their times. */
  NavigableMap<Instant, Long> points(String volume) {
    NavigableMap<Instant, Long> points = new TreeMap<>();
    for (JsonNode point : backstay("point", "list", volume).successJson("point-list"))
      points.put(Instant.parse(point.path("time").asText()), point.path("gid").asLong());
    return points;
  }

  /**
   * The newest point of a volume at an archive; missing if there is none, or the archive is down.
   */
  JsonNode newestPoint(String volume, String archive) {
    JsonNode points = backstay("point", "list", volume, "--archive", archive, "--last", "1").json();
    return points.path(points.size() - 1);
  }

  /** Waits until the archive has a continuous point from after now, for all volumes of "web". */
  Instant awaitContinuousPoint(String archive) {
    Instant now = Env.system().now();
    try {
      for (String volume : List.of("web-vda", "web-vdb", "web-definition"))
        Await.until(
            "a continuous point of %s at %s".formatted(volume, archive),
            () -> {
              JsonNode newest = newestPoint(volume, archive);
              return newest.path("proof").asText().equals("continuous")
                  && Instant.parse(newest.path("time").asText()).isAfter(now);
            });
    } catch (AssertionError e) {
      throw new AssertionError(backstay("vm", "list").out() + group.logs(), e);
    }
    return Env.system().now();
  }

  /**
   * Checks that each moment of "web" after this time has exactly the writes 1 to N. Returns N by
   * time.
   */
  NavigableMap<Instant, Long> verifyMoments(Instant after) throws IOException {
    NavigableMap<Instant, Long> first = points("web-vda");
    NavigableMap<Instant, Long> second = points("web-vdb");
    NavigableMap<Instant, Long> writes = new TreeMap<>();
    for (Instant time : first.tailMap(after, false).keySet())
      if (second.containsKey(time))
        writes.put(
            time,
            vm.lastConsistentWrite(
                read("web-vda", first.get(time)), read("web-vdb", second.get(time))));
    return writes;
  }

  LiveGroup processes() {
    return group;
  }

  byte[] read(String volume, long gid) throws IOException {
    JsonNode export =
        backstay("export", "open", volume, "--gid", Long.toString(gid)).successJson("export-open");
    String name = export.path("name").asText();
    try (NbdBlockDevice disk =
        NbdBlockDevice.connect(
            NbdConnector.of(NbdClient.parseSocketAddress(export.path("nbdUri").asText())), name)) {
      byte[] all = new byte[(int) disk.sizeBytes()];
      for (long at = 0; (at = disk.nextDataOffset(at)) < all.length; ) {
        int length = (int) Math.min(1 << 20, all.length - at);
        disk.read(at, ByteBuffer.wrap(all, (int) at, length));
        at += length;
      }
      return all;
    } finally {
      backstay("export", "close", volume, name, "--yes").successJson("export-close");
    }
  }

  @Override
  public void close() throws IOException, InterruptedException {
    group.close();
  }
}
