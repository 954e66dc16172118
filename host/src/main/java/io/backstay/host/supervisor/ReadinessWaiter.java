package io.backstay.host.supervisor;

import io.backstay.client.status.HostInspection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.group.ProcessSpec;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Waits until all servers are ready: each server responds over TLS, Temporal serves the namespace,
 * and a worker is polling Temporal for tasks.
 */
final class ReadinessWaiter {
  /** How long to wait for all servers to respond; long enough for a slow host. */
  static final Duration TIMEOUT = Duration.ofSeconds(90);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  /** What to do if a process exits before it is ready. */
  enum OnExit {
    WAIT_FOR_RESTART,
    FAIL
  }

  private record Check(String name, Probe attempt, OnExit onExit) {
    Check(String name, Probe probe) {
      this(name, probe, OnExit.WAIT_FOR_RESTART);
    }

    interface Probe {
      void run() throws IOException, InterruptedException;
    }
  }

  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final ServerRpc servers;
  private final TemporalConnector temporal;
  private final Env env;

  interface TemporalConnector {
    TemporalRunClient open() throws UnreachableException;
  }

  ReadinessWaiter(
      GroupLayout layout,
      GroupConfigFile group,
      ServerRpc servers,
      TemporalConnector temporal,
      Env env) {
    this.layout = layout;
    this.group = group;
    this.servers = servers;
    this.temporal = temporal;
    this.env = env;
  }

  /** Waits until other hosts can connect to the servers on a newly joined host. */
  static void awaitReachable(
      GroupLayout layout,
      GroupConfigFile group,
      GroupController.Connector connector,
      Env env,
      Consumer<String> onProgress)
      throws BackstayException, InterruptedException, IOException {
    new ReadinessWaiter(
            layout, group, connector.serverRpc(group), () -> connector.runClient(group), env)
        .await(
            group.servers().stream()
                .map(server ->
                    new Check(
                        server.name(),
                        () ->
                            connector.requireReachable(
                                group, server.withAddress(localAddress(group, server)))))
                .toList(),
            onProgress);
  }

  /** Gives up as soon as the gateway exits, instead of waiting for its restarts. */
  static void awaitGateway(
      GroupLayout layout,
      GroupConfigFile group,
      ServerRecord gateway,
      GroupController.Connector connector,
      Env env,
      Consumer<String> onProgress)
      throws BackstayException, InterruptedException, IOException {
    ReadinessWaiter readiness =
        new ReadinessWaiter(
            layout, group, connector.serverRpc(group), () -> connector.runClient(group), env);
    Check.Probe probe =
        group.isFirstHost()
            ? () -> readiness.describe(gateway)
            : () ->
                connector.requireReachable(
                    group, gateway.withAddress(localAddress(group, gateway)));
    readiness.await(List.of(new Check(gateway.name(), probe, OnExit.FAIL)), onProgress);
  }

  private static String localAddress(GroupConfigFile group, ServerRecord server) {
    return group.hosts().orElseThrow().localAddress(server.address());
  }

  void awaitServers(Predicate<Role> roles, Consumer<String> onProgress)
      throws BackstayException, InterruptedException {
    awaitServers(roles, OnExit.WAIT_FOR_RESTART, onProgress);
  }

  void awaitServers(Predicate<Role> roles, OnExit onExit, Consumer<String> onProgress)
      throws BackstayException, InterruptedException {
    await(
        group.servers().stream()
            .filter(server -> roles.test(server.role()))
            .map(server -> new Check(server.name(), () -> describe(server), onExit))
            .toList(),
        onProgress);
  }

  /** Waits for the Temporal server, if the group runs one. */
  void awaitTemporal(long generation, Consumer<String> onProgress)
      throws BackstayException, InterruptedException {
    if (!group.temporal().embedded()) return;
    Check.Probe serving =
        () -> {
          if (generation > 0 && TemporalController.generation(layout) != generation)
            throw new IOException("its database still belongs to an earlier generation");
          temporal.open().requireTemporalUp();
        };
    await(List.of(new Check(ProcessSpec.TEMPORAL, serving)), onProgress);
  }

  /** Only the first host has a key with which to ask Temporal. */
  void awaitWorkerPolling(Consumer<String> onProgress)
      throws BackstayException, InterruptedException {
    if (!group.temporal().embedded() || !group.isFirstHost()) return;
    String worker = group.servers(Role.WORKER).getFirst().name();
    await(List.of(new Check(worker, this::requirePoller)), onProgress);
  }

  private void requirePoller() throws IOException {
    if (!temporal.open().hasPollers())
      throw new IOException("no worker is connected to Temporal yet");
  }

  private void describe(ServerRecord server) throws IOException, InterruptedException {
    // After a takeover, the copy of the catalog may still place its nodes on the lost hosts.
    if (server.role() == Role.CATALOG && Files.exists(layout.formerHostNameFile()))
      servers.fetchCatalog();
    Reply reply = servers.call(server.name(), new Command.DescribeServer());
    if (reply instanceof Reply.ServerInfo info
        && info.name().equals(server.name())
        && info.group().equals(group.group())) {
      return;
    }
    throw new IOException("%s answered %s".formatted(server.address(), reply.description()));
  }

  private void await(List<Check> checks, Consumer<String> onProgress)
      throws BackstayException, InterruptedException {
    long deadline = env.nanoTime() + TIMEOUT.toNanos();
    Instant startedAt = env.now();
    Set<String> ended = new HashSet<>();
    Deque<Check> open = new ArrayDeque<>(checks);
    while (!open.isEmpty()) {
      Check check = open.removeFirst();
      try {
        check.attempt().run();
        onProgress.accept(check.name() + " is ready");
      } catch (IOException e) {
        Optional<String> words = new LastOutputReader(layout).readSince(startedAt, check.name());
        if (env.nanoTime() - deadline > 0)
          throw notReadyError(
              check, "is not ready after %d s".formatted(TIMEOUT.toSeconds()), words, e);
        if (words.isPresent()
            && check.onExit() == OnExit.FAIL
            && new ProcessRegistry(layout, ProcessTable.ofThisHost()).find(check.name()).isEmpty())
          throw notReadyError(check, "does not start", words, e);
        if (words.isPresent()) requireStartable(check.name());
        // The supervisor will restart the process, but that rarely helps, so report the reason now.
        if (words.isPresent()
            && !check.name().equals(ProcessSpec.TEMPORAL)
            && ended.add(check.name()))
          onProgress.accept("%s ended with: %s".formatted(check.name(), words.get()));
        open.addLast(check);
        env.sleep(POLL_INTERVAL);
      }
    }
  }

  /** The server may have exited because it is a stale copy of a server on another host. */
  private void requireStartable(String server) throws BackstayException {
    try {
      Optional<ErrorInfo> reason = new LostDirectoryCheck(layout, server).findStartupError();
      if (reason.isPresent()) throw new BackstayException(reason.get());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private BackstayException notReadyError(
      Check check, String how, Optional<String> words, IOException last) {
    ProcessRegistry processes = new ProcessRegistry(layout, ProcessTable.ofThisHost());
    if (processes.find(check.name()).filter(processes::isStuckExiting).isPresent())
      return ErrorCode.UNREACHABLE
          .exception(check.name() + " " + how)
          .found(HostInspection.LocalProcess.STUCK)
          .next(HostInspection.LocalProcess.UNSTICK);
    return ErrorCode.UNREACHABLE
        .exception(check.name() + " " + how)
        .attempted("start the group in " + layout.directory())
        .found(
            words.map(text -> "it ended with: " + text).orElse(String.valueOf(last.getMessage())))
        .next(
            "see %s and %s; the supervisor keeps retrying; to check progress: backstay status"
                .formatted(layout.logFile(check.name()), layout.processOutputFile(check.name())));
  }
}
