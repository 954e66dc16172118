package io.backstay.worker;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.backstay.fake.FreePorts;
import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The Temporal server of deployment/temporal in a separate process, and its command line. */
final class TemporalProcess implements AutoCloseable {

  private final Path binary;
  private final Path directory;
  private final int port;
  private final int uiPort;
  private Process process;

  private TemporalProcess(Path binary, Path directory, int port, int uiPort) {
    this.binary = binary;
    this.directory = directory;
    this.port = port;
    this.uiPort = uiPort;
  }

  static TemporalProcess start(Path binary, Path directory) throws Exception {
    TemporalProcess server =
        new TemporalProcess(binary, directory, FreePorts.next(), FreePorts.next());
    server.configure();
    server.start();
    return server;
  }

  /** Creates a state file with namespace "old" where {@link #start} will open it. */
  static void makeStateOfDevelopmentServer(Path binary, Path directory) throws Exception {
    String port = Integer.toString(FreePorts.next());
    Process server =
        new ProcessBuilder(
                binary.toString(),
                "server",
                "start-dev",
                "--headless",
                "--ip",
                "127.0.0.1",
                "--port",
                port,
                "--namespace",
                "old",
                "--db-filename",
                directory.resolve("temporal.db").toString())
            .redirectErrorStream(true)
            .start();
    try (TemporalRunClient runs =
        TemporalRunClient.create(
            TemporalClientConfig.unauthenticated("127.0.0.1:" + port), "old", "", Env.system())) {
      awaitAnswer(() -> runs.requireTemporalUp());
    } finally {
      server.destroyForcibly().waitFor();
    }
  }

  /** Sends requests as an operator. */
  TemporalClientConfig access() {
    return access("operator");
  }

  /**
   * @param member a member whose certificate {@link #admit} created
   */
  TemporalClientConfig access(String member) {
    return new TemporalClientConfig(
        "127.0.0.1:" + port,
        Optional.of(
            new TemporalClientConfig.TlsIdentity(
                directory.resolve(member + ".crt"),
                directory.resolve(member + ".key"),
                directory.resolve("ca.crt"))));
  }

  String uiUrl() {
    return "http://127.0.0.1:%d/0123456789abcdef0123456789abcdef".formatted(uiPort);
  }

  /** All TCP ports on which the process listens. */
  List<Integer> ports() throws IOException {
    Set<String> sockets = new HashSet<>();
    try (Stream<Path> open = Files.list(Path.of("/proc/%d/fd".formatted(process.pid())))) {
      for (Path file : open.toList())
        if (Files.isSymbolicLink(file)) sockets.add(Files.readSymbolicLink(file).toString());
    }
    List<Integer> ports = new ArrayList<>();
    for (String table : List.of("tcp", "tcp6")) {
      for (String line : Files.readAllLines(Path.of("/proc/net", table))) {
        String[] words = line.strip().split(" +");
        boolean listens = words[3].equals("0A");
        if (listens && sockets.contains("socket:[%s]".formatted(words[9])))
          ports.add(Integer.parseInt(words[1].substring(words[1].indexOf(':') + 1), 16));
      }
    }
    return ports;
  }

  /** Makes a certificate for a member of the group. */
  void admit(String name, Role role, String... hosts) throws IOException {
    CertificateAuthority.openOrCreate(directory, "g0", Env.system())
        .issue(name, role, directory, hosts);
  }

  private Path members() {
    return directory.resolve("members");
  }

  /** Only workers with these keys belong to the group from now on. */
  void setMembers(String... keys) throws IOException {
    Files.writeString(members(), String.join("\n", keys));
  }

  private void configure() throws IOException {
    admit("operator", Role.OPERATOR);
    admit("temporal", Role.OPERATOR, TemporalClientConfig.SERVER_NAME);
    TemporalClientConfig.TlsIdentity tlsIdentity = access("temporal").member().orElseThrow();
    Map<String, String> settings =
        Map.of(
            "state", directory.resolve("temporal.db").toString(),
            "namespace", "default",
            "ui", uiUrl(),
            "address", access().address(),
            "name", TemporalClientConfig.SERVER_NAME,
            "authority", tlsIdentity.authority().toString(),
            "certificate", tlsIdentity.certificate().toString(),
            "key", tlsIdentity.key().toString(),
            "members", members().toString());
    Files.write(directory.resolve("temporal.json"), Cbor.jsonMapper().writeValueAsBytes(settings));
  }

  /** Can be called again after {@link #kill}, and then uses the same state. */
  void start() throws Exception {
    process =
        new ProcessBuilder(
                binary.toString(), "serve", directory.resolve("temporal.json").toString())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()))
            .start();
    awaitAnswer();
  }

  private Path log() {
    return directory.resolve("temporal.log");
  }

  private void awaitAnswer() throws Exception {
    try (TemporalRunClient runs = TemporalRunClient.create(access(), "default", "", Env.system())) {
      awaitAnswer(() -> {
        if (!process.isAlive()) throw new AssertionError("it ended: " + Files.readString(log()));
        runs.requireTemporalUp();
      });
    }
  }

  private interface Probe {
    void run() throws IOException;
  }

  private static void awaitAnswer(Probe probe) throws Exception {
    for (int i = 0; i < 300; i++) {
      try {
        probe.run();
        return;
      } catch (UnreachableException e) {
        TimeUnit.MILLISECONDS.sleep(100);
      }
    }
    probe.run();
  }

  void kill() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  /** Deletes its state while it is stopped, as after the loss of its disk. */
  void loseDatabase() throws IOException {
    for (String name : List.of("temporal.db", "temporal.db-wal", "temporal.db-shm"))
      Files.deleteIfExists(directory.resolve(name));
  }

  void signal(String name) throws IOException, InterruptedException {
    new ProcessBuilder("kill", "-" + name, Long.toString(process.pid())).start().waitFor();
  }

  /** The command's output and its exit code. */
  record CommandResult(int code, String text) {}

  /** Runs the temporal command line against this server. */
  CommandResult command(String namespace, String... arguments) throws Exception {
    List<String> command = new ArrayList<>(List.of(binary.toString()));
    command.addAll(List.of(arguments));
    command.addAll(List.of("--namespace", namespace, "--color", "never"));
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("HOME", directory.toString());
    builder.environment().put("TEMPORAL_ADDRESS", access().address());
    builder.environment().putAll(access().cliEnvironment());
    Process run = builder.start();
    run.getOutputStream().close();
    String text = new String(run.getInputStream().readAllBytes(), UTF_8);
    return new CommandResult(run.waitFor(), text);
  }

  @Override
  public void close() throws InterruptedException {
    kill();
  }
}
