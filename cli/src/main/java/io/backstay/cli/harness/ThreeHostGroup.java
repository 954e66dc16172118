package io.backstay.cli.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.status.SimulatedFailure;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.supervisor.GroupController;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A test group with catalog nodes on three hosts. Each host is a directory on this computer, with a
 * loopback address of its own. All of them stop when this process exits.
 */
public final class ThreeHostGroup implements AutoCloseable {
  private static final String SECOND = "drill2";
  private static final String THIRD = "drill3";
  private static final Duration SETTLE_TIMEOUT = Duration.ofMinutes(2);
  private static final Duration DOWN_MAX = Duration.ofHours(1);

  private final ScratchGroup first;
  private final List<ScratchGroup> hosts;
  private final Env env;

  private ThreeHostGroup(List<ScratchGroup> hosts) {
    this.first = hosts.getFirst();
    this.hosts = hosts;
    this.env = first.env();
  }

  /**
   * Returns when all three nodes vote.
   *
   * @param first the first host, not started yet; the other directories are created beside its own
   */
  public static ThreeHostGroup start(ScratchGroup first, Consumer<String> onProgress)
      throws IOException, BackstayException {
    onProgress.accept("starting the first host in " + first.directory());
    first.up("--test", "--address", "127.0.0.21", "--listen", "127.0.0.21");
    writeKit(first);
    onProgress.accept("starting the hosts %s and %s".formatted(SECOND, THIRD));
    ScratchGroup second = join(first, SECOND, "127.0.0.22");
    ScratchGroup third = join(first, THIRD, "127.0.0.23");
    onProgress.accept("$ backstay catalog add %s %s".formatted(SECOND, THIRD));
    first.runChecked("catalog", "add", SECOND, THIRD);
    return new ThreeHostGroup(List.of(first, second, third));
  }

  /** No host can be invited without a kit. */
  private static void writeKit(ScratchGroup first) throws IOException, BackstayException {
    Path passphrase = first.directory().resolveSibling("passphrase");
    Files.writeString(passphrase, "only for this drill");
    String kit = passphrase.resolveSibling("kit").toString();
    first.runChecked("kit", "write", kit, "--passphrase-file", passphrase.toString());
  }

  private static ScratchGroup join(ScratchGroup first, String name, String address)
      throws BackstayException {
    JsonNode invited =
        first.runChecked(
            "host", "invite", name, "--address", address, "--archives", "1", "--workers", "1");
    String pid = Long.toString(ProcessHandle.current().pid());
    ScratchGroup host = first.siblingHost(name);
    host.runChecked("join", invited.path("line").asText(), "--listen", address, "--while", pid);
    return host;
  }

  /**
   * Sends SIGKILL to a server on any host, and keeps it down until {@link #allowKilledToRestart}.
   */
  public void killServerAndKeepDown(String server) throws IOException, InterruptedException {
    ScratchGroup host = hostOf(server);
    host.kill(server);
    // The supervisor starts the server again, but it then waits for the end of this failure.
    Instant now = env.now();
    host.layout()
        .simulatedFailureStore()
        .add(
            new SimulatedFailure(
                SimulatedFailure.Kind.SERVER, List.of(server), now, now.plus(DOWN_MAX)));
  }

  /** The process of a running server on any host. */
  public ProcessIdentity serverProcess(String server) {
    return hostOf(server).findProcess(server).orElseThrow();
  }

  private ScratchGroup hostOf(String server) {
    return hosts.stream()
        .filter(group -> group.findProcess(server).isPresent())
        .findFirst()
        .orElseThrow();
  }

  /** Lets the killed servers start again. Does not wait for them. */
  public void allowKilledToRestart() throws IOException {
    for (ScratchGroup host : hosts) host.layout().simulatedFailureStore().clear();
  }

  /** Waits until a node leads and all nodes are healthy, and returns the leader's name. */
  public String awaitHealthyLeader() throws InterruptedException, BackstayException {
    return awaitLeader("three healthy nodes", status -> status.exitCode() == 0);
  }

  /** Waits until another node leads, and returns its name. */
  public String awaitNewLeader(String former) throws InterruptedException, BackstayException {
    return awaitLeader(
        "a successor of " + former,
        status -> {
          JsonNode leader = status.json().path("leader");
          return leader.isTextual() && !leader.asText().equals(former);
        });
  }

  /** Kills the processes of the two joined hosts. The first host belongs to the caller. */
  @Override
  public void close() throws IOException, InterruptedException {
    for (ScratchGroup host : hosts.subList(1, hosts.size()))
      new GroupController(host.layout(), ProcessLauncher.fromCurrentProcess(), env).killProcess();
  }

  private String awaitLeader(String expected, Predicate<CliResult> isExpected)
      throws InterruptedException, BackstayException {
    long until = env.nanoTime() + SETTLE_TIMEOUT.toNanos();
    while (true) {
      CliResult status = first.runJson("catalog", "status");
      if (isExpected.test(status)) return status.json().path("leader").asText();
      if (env.nanoTime() > until)
        throw ErrorCode.VERIFICATION_FAILED
            .exception("'backstay catalog status' does not report the expected state")
            .attempted("wait for %s in %s".formatted(expected, first.directory()))
            .found(status.toString())
            .next("run the command again with --no-cleanup, and report this as a bug");
      env.sleep(ScratchGroup.QUERY_INTERVAL);
    }
  }
}
