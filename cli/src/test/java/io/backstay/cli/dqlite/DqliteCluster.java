package io.backstay.cli.dqlite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.InProcessCli;
import io.backstay.cli.harness.CliResult;
import io.backstay.fake.Prerequisites;
import io.backstay.nbd.NbdTools;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * A cluster of dqlite's own demo program, from Debian's package go-dqlite. A client writes
 * continuously and records the acknowledged values. Nodes are numbered from 1.
 */
final class DqliteCluster implements AutoCloseable {
  private static final Duration ANSWER = Duration.ofSeconds(4);
  private static final long START_SECONDS = 90;
  private final Path directory;

  /**
   * Each cluster uses its own part of the loopback network, so that clusters can use the same
   * ports.
   */
  private final String network;

  private final Map<Integer, Process> running = new ConcurrentSkipListMap<>();
  private final Set<Integer> acknowledged = new ConcurrentSkipListSet<>();
  private final AtomicInteger attempted = new AtomicInteger();
  private final HttpClient client =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private volatile int valueBytes = 10;
  private volatile int frozen;
  private final List<Thread> writers = new ArrayList<>();
  private int recoveries;

  DqliteCluster(Path directory, int nodes) throws Exception {
    Prerequisites.requirePrograms("dqlite-demo", "dqlite");
    this.directory = directory;
    long pid = ProcessHandle.current().pid();
    this.network = "127.%d.%d".formatted(10 + pid % 200, 1 + System.nanoTime() / 1000 % 250);
    for (int node = 1; node <= nodes; node++) start(List.of(node));
  }

  String address(int node) {
    return "%s.%d:9001".formatted(network, node);
  }

  Path home(int node) {
    return directory.resolve(address(node));
  }

  Set<Integer> running() {
    return Set.copyOf(running.keySet());
  }

  /** Returns when all nodes serve clients. */
  void start(List<Integer> nodes) throws Exception {
    for (int node : nodes) {
      List<String> command =
          new ArrayList<>(List.of("dqlite-demo", "--dir", directory.toString(), "--db"));
      command.addAll(List.of(address(node), "--api", "%s.%d:8001".formatted(network, node)));
      if (!Files.exists(home(node)) && node != 1) command.addAll(List.of("--join", address(1)));
      running.put(
          node,
          new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectOutput(log(node).toFile())
              .start());
    }
    for (int node : nodes)
      await(
          "node %d serves".formatted(node),
          () -> {
            assertThat(running.get(node).isAlive()).as(() -> readText(log(node))).isTrue();
            return isAnswering(node);
          });
  }

  private Path log(int node) {
    return directory.resolve("node%d.log".formatted(node));
  }

  static String readText(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      return e.toString();
    }
  }

  private boolean isAnswering(int node) {
    try {
      request(node, "k0", null);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private String request(int node, String key, String value) throws IOException {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://%s.%d:8001/%s".formatted(network, node, key)))
            .timeout(ANSWER);
    if (value != null) request.PUT(HttpRequest.BodyPublishers.ofString(value));
    try {
      return client.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }

  /** Minimum length of the values, so that snapshots take longer. */
  void valueBytes(int bytes) {
    valueBytes = bytes;
  }

  /**
   * Returns once the condition is true, but keeps writing until no node is running. Nodes are
   * therefore always killed in the middle of a write.
   */
  void writeUntil(String condition, BooleanSupplier isTrue) throws Exception {
    writers.add(Thread.ofVirtual().start(this::write));
    await(condition, isTrue);
  }

  void write(int rows) throws Exception {
    int enough = acknowledged.size() + rows;
    writeUntil(rows + " more rows", () -> acknowledged.size() >= enough);
  }

  private void write() {
    while (true) {
      int row = attempted.incrementAndGet();
      List<Integer> nodes = running().stream().filter(node -> node != frozen).toList();
      if (nodes.isEmpty()) return;
      try {
        String value = "v%d ".formatted(row) + "x".repeat(valueBytes);
        String answer = request(nodes.get(row % nodes.size()), "k" + row, value);
        if (answer.strip().equals("done")) acknowledged.add(row);
      } catch (IOException e) {
        // This value may or may not have been written.
      }
    }
  }

  /** Kills all nodes at the same time, like a power cut. */
  void kill(Iterable<Integer> nodes) throws Exception {
    List<Process> killed = new ArrayList<>();
    for (int node : nodes) killed.add(running.remove(node).destroyForcibly());
    for (Process process : killed) process.waitFor();
    if (running.isEmpty()) {
      for (Thread writer : writers) writer.join();
      writers.clear();
    }
    frozen = 0;
  }

  /** Stops the leader without killing it, so that it does not notice a new election. */
  void freeze(int node) throws Exception {
    frozen = node;
    NbdTools.run("kill", "-STOP", Long.toString(running.get(node).pid()));
  }

  int leader() throws Exception {
    String leader = shell(".leader");
    return Integer.parseInt(leader.replaceAll(".*\\.(\\d+):9001", "$1"));
  }

  private String shell(String command) throws Exception {
    String servers = running.keySet().stream().map(this::address).collect(Collectors.joining(","));
    return NbdTools.run("dqlite", "-s", servers, "demo", command).strip();
  }

  /** Builds new directories from the directories of some nodes, and installs them. */
  JsonNode recover(List<Integer> copies, List<Integer> nodes) throws Exception {
    Path ready = directory.resolve("ready" + ++recoveries);
    List<String> line = new ArrayList<>(List.of("dqlite", "recover", "-o", "json"));
    for (int copy : copies) line.add(home(copy).toString());
    line.addAll(List.of("--to", ready.toString()));
    line.addAll(List.of("--cluster", members(nodes).toString()));
    CliResult ran = InProcessCli.run(directory, line.toArray(String[]::new));
    assertThat(ran.exitCode()).as(ran.err()).isIn(0, 3);
    for (int node : nodes) {
      if (Files.exists(home(node)))
        Files.move(home(node), directory.resolve("old%d-%d".formatted(recoveries, node)));
      Files.move(ready.resolve(address(node)), home(node));
    }
    return Cbor.jsonMapper().readTree(ran.out());
  }

  private Path members(List<Integer> nodes) throws IOException {
    StringBuilder yaml = new StringBuilder();
    for (int node : nodes)
      yaml.append("- Address: %s%n  ID: %d%n  Role: 0%n".formatted(address(node), 100 + node));
    return Files.writeString(directory.resolve("wanted.yaml"), yaml);
  }

  Set<Integer> acknowledged() {
    return Set.copyOf(acknowledged);
  }

  /** Acknowledged rows that are missing or have a different value. */
  Set<Integer> missingRows() throws Exception {
    Set<Integer> missing = new ConcurrentSkipListSet<>(acknowledged);
    for (String row : shell("SELECT key, substr(value, 1, 12) FROM model").split("\n")) {
      String[] columns = row.split("\\|");
      if (columns[1].startsWith("v" + columns[0].substring(1) + " "))
        missing.remove(Integer.parseInt(columns[0].substring(1)));
    }
    return missing;
  }

  /** Forgets rows that the recovery reported as possibly missing. */
  void forgetRows(Set<Integer> rows) {
    acknowledged.removeAll(rows);
  }

  static void await(String condition, BooleanSupplier isTrue) throws Exception {
    long end = System.nanoTime() + Duration.ofSeconds(START_SECONDS).toNanos();
    while (!isTrue.getAsBoolean()) {
      assertThat(System.nanoTime()).as(condition).isLessThan(end);
      Thread.sleep(1);
    }
  }

  @Override
  public void close() throws Exception {
    kill(List.copyOf(running.keySet()));
    client.shutdownNow();
  }
}
