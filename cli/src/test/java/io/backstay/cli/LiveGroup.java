package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.command.AuditedInvocation;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.harness.CliResult;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.supervisor.GroupController;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.model.BackstayException;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.function.Executable;

/**
 * A group of real processes in a test's directory. If a command fails unexpectedly, the test fails
 * and shows the logs of all servers.
 */
public final class LiveGroup extends ScratchGroup implements AutoCloseable {
  private static final Duration WAIT_MAX = Duration.ofMinutes(4);
  private static final int LOG_LINES = 40;

  private final Map<String, String> variables = new HashMap<>();

  public LiveGroup(Path directory) {
    super(LiveGroup::typed, System.getenv(), directory, Env.system());
  }

  private static int typed(CliContext cliContext, String... words) {
    return new AuditedInvocation(cliContext, "backstay " + String.join(" ", words), List.of(words))
        .runAndAudit(() -> Backstay.execute(cliContext, words));
  }

  /**
   * Starts a group with the launcher, like a user.
   *
   * @param more options of {@code up}
   */
  public static LiveGroup create(Path directory, String... more)
      throws IOException, InterruptedException {
    return create(directory, Map.of(), more);
  }

  /** The same, with extra environment variables for the group's processes. */
  public static LiveGroup create(Path directory, Map<String, String> variables, String... more)
      throws IOException, InterruptedException {
    Prerequisites.requireTemporal();
    LiveGroup group = new LiveGroup(directory);
    group.variables.putAll(variables);
    List<String> up = new ArrayList<>(List.of("up", "--while"));
    up.add(Long.toString(ProcessHandle.current().pid()));
    up.addAll(ScratchGroup.optionsWithGatewayOff(more));
    group.succeeded(group.start(up.toArray(String[]::new)).await());
    return group;
  }

  /** The answer of a command, and whether it matches its schema. */
  public static final class CommandResult extends CliResult {
    CommandResult(CliResult cliResult) {
      super(cliResult);
    }

    CommandResult succeeded() {
      assertThat(exitCode()).as("%s", this).isZero();
      return this;
    }

    /** Returns the answer, which must match that schema of docs/reference/schemas. */
    public JsonNode successJson(String schema) {
      succeeded();
      return validatedJson(schema);
    }

    /** Like {@link #successJson}, for a command whose exit code is a part of the result. */
    JsonNode validatedJson(String schema) {
      assertThat(SchemaValidator.of(schema).violations(json())).as(schema + ": " + out()).isEmpty();
      return json();
    }
  }

  /** Runs a command in this process, with -o json. */
  public CommandResult backstay(String... arguments) {
    return new CommandResult(runJson(arguments));
  }

  /** Runs a command that must exit 0. */
  @Override
  public JsonNode runChecked(String... arguments) {
    return succeeded(runJson(arguments));
  }

  private JsonNode succeeded(CliResult cliResult) {
    if (cliResult.exitCode() != 0) throw new AssertionError(cliResult + logs());
    return cliResult.json();
  }

  @Override
  public JsonNode up(String... more) {
    try {
      JsonNode status = super.up(more);
      assertThat(SchemaValidator.of("status").violations(status)).isEmpty();
      return status;
    } catch (BackstayException e) {
      throw new AssertionError(e);
    }
  }

  /** A command running in its own process. */
  public record RunningCommand(String line, Process process, Path out, Path err) {
    public CommandResult await() throws IOException, InterruptedException {
      if (!process.waitFor(WAIT_MAX.toSeconds(), TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new AssertionError("no end of %s: %s".formatted(line, Files.readString(err)));
      }
      return new CommandResult(
          new CliResult(line, process.exitValue(), Files.readString(out), Files.readString(err)));
    }
  }

  /** Starts the launcher, with JSON output. */
  public RunningCommand start(String... arguments) throws IOException {
    return launch(List.of("-o", "json"), arguments);
  }

  /** Runs Temporal's own command line in the namespace of the group. */
  public CommandResult temporal(String... arguments) throws IOException, InterruptedException {
    return launch(List.of("temporal"), arguments).await();
  }

  private RunningCommand launch(List<String> options, String... arguments) throws IOException {
    String root = System.getProperty("backstay.root", "..");
    List<String> line =
        new ArrayList<>(List.of(System.getProperty("backstay.launcher", root + "/backstay")));
    line.addAll(options);
    line.addAll(Arrays.asList(arguments));
    Path out = Files.createTempFile("out", ".json");
    Path err = Files.createTempFile("err", ".txt");
    ProcessBuilder builder =
        new ProcessBuilder(line).redirectOutput(out.toFile()).redirectError(err.toFile());
    builder
        .environment()
        .putAll(Map.of("BACKSTAY_DIR", directory().toString(), "BACKSTAY_NO_BUILD", "1"));
    builder.environment().putAll(variables);
    return new RunningCommand(String.join(" ", arguments), builder.start(), out, err);
  }

  public JsonNode status() {
    return backstay("status").validatedJson("status");
  }

  /** The state of a server, of "temporal" or of "supervisor". */
  public static String state(JsonNode status, String name) {
    return one(status, name).path("state").asText();
  }

  static long pid(JsonNode status, String name) {
    return one(status, name).path("pid").asLong();
  }

  private static JsonNode one(JsonNode status, String name) {
    if (status.has(name)) return status.path(name);
    for (JsonNode server : status.path("servers")) {
      if (server.path("name").asText().equals(name)) return server;
    }
    throw new AssertionError(name + " is not in " + status);
  }

  /** Process id of a server, of "temporal" or of "supervisor". */
  public long pid(String server) {
    return findProcess(server).orElseThrow().pid();
  }

  /** Sends a signal such as STOP or CONT. */
  public static void signal(String name, long pid) throws IOException, InterruptedException {
    new ProcessBuilder("kill", "-" + name, Long.toString(pid)).inheritIO().start().waitFor();
  }

  static List<String> processNames() {
    return List.of("c0", "s0", "p0", "a0", "w0", "temporal", "supervisor");
  }

  /** Waits until the run shows a reason for waiting that contains this word. */
  public JsonNode awaitWaitReason(String workflowId, String word) throws InterruptedException {
    while (true) {
      CommandResult answer = backstay("run", "show", workflowId);
      JsonNode shown = answer.json();
      if (shown.path("waiting").toString().contains(word)) return shown;
      if (shown.hasNonNull("ended"))
        throw new AssertionError("over without waiting for " + word + ": " + shown);
      Env.system().sleep(QUERY_INTERVAL);
    }
  }

  /** The last lines of every server's log, for a failure's message. */
  public String logs() {
    StringBuilder text = new StringBuilder();
    Path directory = directory().resolve("logs");
    if (!Files.isDirectory(directory)) return "";
    try (var files = Files.list(directory)) {
      for (Path log : files.filter(Files::isRegularFile).sorted().toList()) {
        List<String> lines = Files.readAllLines(log);
        text.append("\n== ").append(log.getFileName()).append('\n');
        lines
            .subList(Math.max(0, lines.size() - LOG_LINES), lines.size())
            .forEach(line -> text.append(line).append('\n'));
      }
      return text.toString();
    } catch (IOException e) {
      return "no logs: " + e;
    }
  }

  GroupController group() {
    return new GroupController(layout(), ProcessLauncher.fromCurrentProcess(), Env.system());
  }

  @Override
  public void close() throws IOException, InterruptedException {
    group().killProcess();
  }

  /** Suspends the supervisor during these steps, so that a killed process stays down. */
  public void withoutRestarts(Executable steps) throws Throwable {
    long supervisor = pid("supervisor");
    signal("STOP", supervisor);
    try {
      steps.execute();
    } finally {
      signal("CONT", supervisor);
    }
  }

  /** Like {@link #kill}, but waits until the replacement process is running. */
  public void killAndAwaitNext(String server) throws InterruptedException {
    ProcessIdentity dead = kill(server);
    while (findProcess(server).filter(next -> !next.equals(dead)).isEmpty())
      env().sleep(Duration.ofMillis(20));
  }

  /**
   * Adds a bucket in the new directory {@code parent/name}.
   *
   * @return the file with the passphrase
   */
  public Path addDirectoryBucket(String name, Path parent) throws IOException {
    Path bucket = Files.createDirectory(parent.resolve(name));
    Path passphrase = Files.writeString(parent.resolve("passphrase"), "walnut orbit candle fjord");
    runChecked(
        "bucket", "add", name, bucket.toString(), "--passphrase-file", passphrase.toString());
    return passphrase;
  }

  /**
   * Waits until the archives have compacted their images. Call this before damaging an image,
   * because compaction may otherwise replace the damaged file with an intact one.
   *
   * @param copies the number of backed-up volumes, counted once for each of their archives
   */
  public void awaitCompaction(int copies) {
    Await.slowlyUntil(
        "%d copies are compacted".formatted(copies),
        () ->
            copies
                == metrics()
                    .lines()
                    .filter(line -> line.matches("backstay_volume_uncompacted_bytes.* 0\\.0"))
                    .count());
  }

  /** The metrics of all servers, in the text format of Prometheus. */
  public String metrics() {
    try (HttpClient http = HttpClient.newHttpClient()) {
      StringBuilder all = new StringBuilder();
      for (ServerRecord server : GroupConfigFile.read(layout()).servers()) {
        URI uri = URI.create("http://" + server.metricsAddress() + "/metrics");
        all.append(
            http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
                .body());
      }
      return all.toString();
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
