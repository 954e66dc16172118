package io.backstay.e2e;

import static org.junit.jupiter.api.Assertions.assertFalse;

import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.platform.Env;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A Temporal cluster on PostgreSQL with the configuration in deployment/temporal/cluster.yaml. */
final class TemporalCluster implements AutoCloseable {
  private static final Pattern PORT =
      Pattern.compile("\\b(?:7233|7234|7235|7236|7239|69\\d\\d)\\b");
  private static final String NAME = "temporal.example.com";

  private final Path directory;
  private final String programs;
  private final String asUser;
  private final int database;
  private final int port;
  private final List<Process> processes = new ArrayList<>();

  private TemporalCluster(Path directory, String programs, int database, int port) {
    this.directory = directory;
    this.programs = programs;
    this.asUser = isRoot() ? "setpriv --reuid postgres --regid postgres --clear-groups " : "";
    this.database = database;
    this.port = port;
  }

  private static boolean isRoot() {
    return System.getProperty("user.name").equals("root");
  }

  /**
   * @param group the authority of the group that uses the cluster
   */
  static TemporalCluster start(Path directory, Path group) throws Exception {
    String programs =
        NbdDisk.shellOutput("ls -d /usr/lib/postgresql/*/bin 2>/dev/null | tail -1").strip();
    assertFalse(programs.isEmpty(), "PostgreSQL is missing");
    TemporalCluster cluster = new TemporalCluster(directory, programs + "/", free(), free());
    Files.createDirectories(directory);
    CertificateAuthority.openOrCreate(directory, "cluster", Env.system())
        .issue("server", Role.OPERATOR, directory, NAME);
    cluster.configure(group);
    cluster.makeDatabases();
    cluster.startServer();
    return cluster;
  }

  /** Temporal stores the port in a PostgreSQL column whose maximum is 32767. */
  private static int free() throws IOException {
    while (true) {
      int port = ThreadLocalRandom.current().nextInt(20_000, 32_768);
      try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (BindException e) {
        // Another program is using this port.
      }
    }
  }

  /** Sets ports and paths, and uses only a few shards, because many take longer to start. */
  private void configure(Path group) throws IOException {
    Path example =
        Path.of(System.getProperty("backstay.root", ".."), "deployment/temporal/cluster.yaml");
    String text =
        Files.readString(example)
            .replace("7233", Integer.toString(port))
            .replace(":5432", ":" + database)
            .replace("numHistoryShards: 512", "numHistoryShards: 4")
            .replace("/etc/temporal/group.crt", group.toString())
            .replace("/etc/temporal/", directory + "/");
    Files.writeString(
        directory.resolve("cluster.yaml"), PORT.matcher(text).replaceAll(TemporalCluster::other));
  }

  private static String other(MatchResult port) {
    try {
      return Integer.toString(free());
    } catch (IOException e) {
      throw new AssertionError(port.group(), e);
    }
  }

  private void makeDatabases() throws Exception {
    Path data = directory.resolve("data");
    if (isRoot()) {
      NbdDisk.shellOutput("chmod a+rx %s %s".formatted(directory.getParent(), directory));
      NbdDisk.shellOutput("install -d -o postgres -g postgres -m 700 " + data);
    }
    NbdDisk.shellOutput(asUser + programs + "initdb --no-sync -A trust -U temporal -D " + data);
    startDatabase();
    for (String name : List.of("temporal", "temporal_visibility"))
      NbdDisk.shellOutput(
          programs + "createdb -h 127.0.0.1 -p %d -U temporal %s".formatted(database, name));
  }

  private void startDatabase() throws Exception {
    Path data = directory.resolve("data");
    start(
        asUser
            + programs
            + "postgres -D %s -k %s -p %d -c listen_addresses=127.0.0.1"
                .formatted(data, data, database));
    NbdDisk.shellOutput(
        "until %spg_isready -q -h 127.0.0.1 -p %d; do sleep 0.1; done"
            .formatted(programs, database));
  }

  private void startServer() throws IOException {
    start(System.getenv("BACKSTAY_TEMPORAL") + " cluster " + directory.resolve("cluster.yaml"));
  }

  private void start(String command) throws IOException {
    processes.add(
        new ProcessBuilder("bash", "-c", "exec " + command)
            .directory(Path.of("/").toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("printed").toFile()))
            .start());
  }

  String address() {
    return "127.0.0.1:" + port;
  }

  /** Options of 'backstay temporal move' and 'check'. */
  List<String> options() {
    return List.of("--name", NAME, "--ca", directory.resolve("ca.crt").toString());
  }

  /** What the server and the database printed. */
  String output() throws IOException {
    return Files.readString(directory.resolve("printed"));
  }

  /** SIGKILL for the server, the database, and all processes of the database. */
  void kill() throws InterruptedException {
    for (Process process : processes.reversed()) {
      List<ProcessHandle> all =
          Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList();
      all.forEach(ProcessHandle::destroyForcibly);
      process.waitFor();
    }
    processes.clear();
  }

  void restart() throws Exception {
    startDatabase();
    startServer();
  }

  @Override
  public void close() throws InterruptedException {
    kill();
  }
}
