package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.CommandRunner;
import io.backstay.client.connection.CommandError;
import io.backstay.diagnosis.Problem;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessRegistry;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A group of real server processes in its own directory. CLI commands run in this process, because
 * starting a new process would take longer than most commands do.
 */
public class ScratchGroup {
  /** Interval for polling the servers. */
  public static final Duration QUERY_INTERVAL = Duration.ofMillis(200);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
  private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(2);

  /** Low-disk-space findings. Other programs can trigger these too. */
  private static final List<String> DISK_SPACE_FINDINGS =
      List.of(Problem.Kind.DISK_FULL.externalName(), Problem.Kind.DISK_FILLING.externalName());

  private final CommandRunner commands;
  private final Map<String, String> environment;
  private final GroupLayout layout;
  private final Env env;

  /**
   * @param environment environment variables for the commands
   */
  public ScratchGroup(
      CommandRunner commands, Map<String, String> environment, Path directory, Env env) {
    this.commands = commands;
    this.environment = new HashMap<>(environment);
    this.environment.put("BACKSTAY_DIR", directory.toString());
    this.layout = new GroupLayout(directory);
    this.env = env;
  }

  public GroupLayout layout() {
    return layout;
  }

  public Path directory() {
    return layout.directory();
  }

  public Env env() {
    return env;
  }

  /** Another host on this computer. Its directory is this one's, with the host's name appended. */
  ScratchGroup siblingHost(String host) {
    Path other = directory().resolveSibling(directory().getFileName() + "-" + host);
    return new ScratchGroup(commands, environment, other, env);
  }

  /**
   * Starts the group, which stops when this process exits.
   *
   * @param more additional options for {@code up}
   */
  public JsonNode up(String... more) throws BackstayException {
    String pid = Long.toString(ProcessHandle.current().pid());
    return runChecked(
        Stream.concat(Stream.of("up", "--while", pid), optionsWithGatewayOff(more).stream())
            .toArray(String[]::new));
  }

  /** Options for {@code up} that save the time of starting a gateway, unless they ask for one. */
  public static List<String> optionsWithGatewayOff(String... options) {
    List<String> all = new ArrayList<>(List.of(options));
    if (!all.contains("--gateways")) all.addAll(List.of("--gateways", "0"));
    return all;
  }

  /** Runs a command line to completion, as in a shell without a terminal. */
  public CliResult run(String... line) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    CliContext cliContext =
        new CliContext(InputStream.nullInputStream(), printer(out), printer(err), environment, env);
    int exit = commands.run(cliContext, line);
    return new CliResult(
        String.join(" ", line),
        exit,
        out.toString(StandardCharsets.UTF_8),
        err.toString(StandardCharsets.UTF_8));
  }

  private static PrintStream printer(ByteArrayOutputStream to) {
    return new PrintStream(to, true, StandardCharsets.UTF_8);
  }

  /** Runs a command line with JSON output. */
  public CliResult runJson(String... line) {
    return run(Stream.concat(Stream.of("-o", "json"), Stream.of(line)).toArray(String[]::new));
  }

  /**
   * Runs a command line and returns its JSON.
   *
   * @throws BackstayException if its exit code is not 0
   */
  public JsonNode runChecked(String... line) throws BackstayException {
    CliResult result = runJson(line);
    if (result.exitCode() != 0) throw result.toException();
    return result.json();
  }

  /** Finds a process by name (a server, "temporal" or "supervisor"); queries no server. */
  public Optional<ProcessIdentity> findProcess(String server) {
    return new ProcessRegistry(layout, ProcessTable.ofThisHost()).find(server);
  }

  /**
   * Sends SIGKILL and returns once the process is dead. The supervisor then restarts the server.
   * These intentional kills do not count as repeated crashes.
   *
   * @return the dead process
   */
  public ProcessIdentity kill(String server) throws InterruptedException {
    return kill(server, findProcess(server).orElseThrow());
  }

  private ProcessIdentity kill(String server, ProcessIdentity process) throws InterruptedException {
    new CrashLog(layout).clear(server);
    ProcessHandle.of(process.pid()).ifPresent(ProcessHandle::destroyForcibly);
    while (ProcessTable.ofThisHost().isAlive(process)) env.sleep(POLL_INTERVAL);
    return process;
  }

  /**
   * Simulates the loss of a server's disk. The files are moved away before the process is killed,
   * because the supervisor restarts it at once.
   *
   * @return the directory that now holds the files
   */
  public Path simulateServerLoss(String server) throws IOException, InterruptedException {
    Path lost =
        Files.move(layout.serverDirectory(server), directory().resolveSibling("lost-" + server));
    killIfRunning(server);
    return lost;
  }

  /** Like {@link #kill}, for a server that may have exited because its files were removed. */
  public void killIfRunning(String server) throws InterruptedException {
    Optional<ProcessIdentity> process = findProcess(server);
    if (process.isPresent()) kill(server, process.get());
  }

  /**
   * Waits until {@code doctor} reports the expected findings. Noticing that a server has died or
   * started takes a few seconds.
   *
   * @param isExpected a predicate on the kinds of findings reported
   */
  public void awaitFindings(String expected, Predicate<List<String>> isExpected)
      throws InterruptedException, BackstayException {
    pollUntil("'backstay doctor' to report " + expected, this::findings, isExpected);
  }

  /** Reads some state of the group. */
  public interface StateSupplier<T> {
    T get() throws BackstayException;
  }

  /**
   * Polls until the query returns an expected value.
   *
   * @throws BackstayException after two minutes, with the last value
   */
  public <T> void pollUntil(
      String description, StateSupplier<T> stateSupplier, Predicate<T> isExpected)
      throws InterruptedException, BackstayException {
    long until = env.nanoTime() + AWAIT_TIMEOUT.toNanos();
    for (T found = stateSupplier.get(); !isExpected.test(found); found = stateSupplier.get()) {
      if (env.nanoTime() > until)
        throw ErrorCode.VERIFICATION_FAILED
            .exception("the group did not reach the expected state")
            .attempted("wait for %s in %s".formatted(description, directory()))
            .found(found.toString())
            .next("report this as a bug");
      env.sleep(QUERY_INTERVAL);
    }
  }

  private List<String> findings() throws BackstayException {
    CliResult result = runJson("doctor");
    if (result.exitCode() != 0 && result.exitCode() != CommandError.EXIT_FINDINGS)
      throw result.toException();
    List<String> kinds = new ArrayList<>();
    for (JsonNode finding : result.json().path("findings"))
      kinds.add(finding.path("kind").asText());
    kinds.removeAll(DISK_SPACE_FINDINGS);
    return kinds;
  }

  public void awaitHealthy() throws InterruptedException, BackstayException {
    awaitFindings("a healthy group", List::isEmpty);
  }
}
