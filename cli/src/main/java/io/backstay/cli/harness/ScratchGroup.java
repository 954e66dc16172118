package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.command.Shell;
import io.backstay.client.connection.Failure;
import io.backstay.diagnosis.Problem;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.Layout;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.host.supervisor.Processes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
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
  public static final Duration ASK_EVERY = Duration.ofMillis(200);

  private static final Duration LOOK_EVERY = Duration.ofMillis(50);
  private static final Duration FOUND_WITHIN = Duration.ofMinutes(2);

  /** Low-disk-space findings. Other programs can trigger these too. */
  private static final List<String> OF_THE_DISK =
      List.of(Problem.Kind.DISK_FULL.word(), Problem.Kind.DISK_FILLING.word());

  private final CommandRunner commands;
  private final Map<String, String> environment;
  private final Layout layout;
  private final Time time;

  /**
   * @param environment environment variables for the commands
   */
  public ScratchGroup(
      CommandRunner commands, Map<String, String> environment, Path directory, Time time) {
    this.commands = commands;
    this.environment = new HashMap<>(environment);
    this.environment.put("BACKSTAY_DIR", directory.toString());
    this.layout = new Layout(directory);
    this.time = time;
  }

  public Layout layout() {
    return layout;
  }

  public Path directory() {
    return layout.directory();
  }

  public Time time() {
    return time;
  }

  /** Another host on this machine. Its directory is this one's, with the host's name appended. */
  ScratchGroup beside(String host) {
    Path other = directory().resolveSibling(directory().getFileName() + "-" + host);
    return new ScratchGroup(commands, environment, other, time);
  }

  /**
   * Starts the group, which stops when this process exits.
   *
   * @param more additional options for {@code up}
   */
  public JsonNode up(String... more) throws RefusedException {
    String pid = Long.toString(ProcessHandle.current().pid());
    return succeed(
        Stream.concat(Stream.of("up", "--while", pid), withoutGateway(more).stream())
            .toArray(String[]::new));
  }

  /** Options for {@code up} that save the time of starting a gateway, unless they ask for one. */
  public static List<String> withoutGateway(String... options) {
    List<String> all = new ArrayList<>(List.of(options));
    if (!all.contains("--gateways")) all.addAll(List.of("--gateways", "0"));
    return all;
  }

  /** Runs a command line to completion, as in a shell without a terminal. */
  public Answer run(String... line) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Shell shell =
        new Shell(InputStream.nullInputStream(), printer(out), printer(err), environment, time);
    int exit = commands.run(shell, line);
    return new Answer(
        String.join(" ", line),
        exit,
        out.toString(StandardCharsets.UTF_8),
        err.toString(StandardCharsets.UTF_8));
  }

  private static PrintStream printer(ByteArrayOutputStream to) {
    return new PrintStream(to, true, StandardCharsets.UTF_8);
  }

  /** Runs a command line with JSON output. */
  public Answer ask(String... line) {
    return run(Stream.concat(Stream.of("-o", "json"), Stream.of(line)).toArray(String[]::new));
  }

  /**
   * Runs a command line and returns its JSON.
   *
   * @throws RefusedException if its exit code is not 0
   */
  public JsonNode succeed(String... line) throws RefusedException {
    Answer answer = ask(line);
    if (answer.exit() != 0) throw answer.refused();
    return answer.json();
  }

  /** Finds a process by name (a server, "temporal" or "supervisor"); queries no server. */
  public Optional<ProcessIdentity> process(String server) {
    return new Processes(layout, ProcessTable.ofThisMachine()).find(server);
  }

  /**
   * Sends SIGKILL and returns once the process is dead. The supervisor then restarts the server.
   * These intentional kills do not count as repeated crashes.
   *
   * @return the dead process
   */
  public ProcessIdentity kill(String server) throws InterruptedException {
    return kill(server, process(server).orElseThrow());
  }

  private ProcessIdentity kill(String server, ProcessIdentity process) throws InterruptedException {
    new CrashLog(layout).forget(server);
    ProcessHandle.of(process.pid()).ifPresent(ProcessHandle::destroyForcibly);
    while (ProcessTable.ofThisMachine().alive(process)) time.sleep(LOOK_EVERY);
    return process;
  }

  /**
   * Simulates the loss of a server's disk. The files are moved away before the process is killed,
   * because the supervisor restarts it at once.
   *
   * @return the directory that now holds the files
   */
  public Path loseServer(String server) throws IOException, InterruptedException {
    Path lost =
        Files.move(layout.serverDirectory(server), directory().resolveSibling("lost-" + server));
    killIfRunning(server);
    return lost;
  }

  /** Like {@link #kill}, for a server that may have exited because its files were removed. */
  public void killIfRunning(String server) throws InterruptedException {
    Optional<ProcessIdentity> process = process(server);
    if (process.isPresent()) kill(server, process.get());
  }

  /**
   * Waits until {@code doctor} reports the expected findings. Noticing that a server has died or
   * started takes a few seconds.
   *
   * @param isExpected a predicate on the kinds of findings reported
   */
  public void awaitFindings(String expected, Predicate<List<String>> isExpected)
      throws InterruptedException, RefusedException {
    await("'backstay doctor' to report " + expected, this::findings, isExpected);
  }

  /** Reads some state of the group. */
  public interface Query<T> {
    T get() throws RefusedException;
  }

  /**
   * Polls until the query returns an expected value.
   *
   * @throws RefusedException after two minutes, with the last value
   */
  public <T> void await(String description, Query<T> query, Predicate<T> isExpected)
      throws InterruptedException, RefusedException {
    long until = time.nanos() + FOUND_WITHIN.toNanos();
    for (T found = query.get(); !isExpected.test(found); found = query.get()) {
      if (time.nanos() > until)
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.VERIFICATION_FAILED, "the group did not reach the expected state")
                .attempted("wait for %s in %s".formatted(description, directory()))
                .found(found.toString())
                .next("report this as a bug"));
      time.sleep(ASK_EVERY);
    }
  }

  private List<String> findings() throws RefusedException {
    Answer answer = ask("doctor");
    if (answer.exit() != 0 && answer.exit() != Failure.EXIT_FINDINGS) throw answer.refused();
    List<String> kinds = new ArrayList<>();
    for (JsonNode finding : answer.json().path("findings"))
      kinds.add(finding.path("kind").asText());
    kinds.removeAll(OF_THE_DISK);
    return kinds;
  }

  public void awaitHealthy() throws InterruptedException, RefusedException {
    awaitFindings("a healthy group", List::isEmpty);
  }
}
