package io.backstay.host.supervisor;

import io.backstay.client.status.HostFacts;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.ServerDirectory;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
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
final class Readiness {
  /** How long to wait for all servers to respond; long enough for a slow host. */
  static final Duration MAX = Duration.ofSeconds(90);

  private static final Duration LOOK_EVERY = Duration.ofMillis(50);

  private record Check(String name, Attempt attempt, boolean waitsForRestart) {
    Check(String name, Attempt attempt) {
      this(name, attempt, true);
    }

    interface Attempt {
      void make() throws IOException, InterruptedException;
    }
  }

  private final Layout layout;
  private final GroupFile group;
  private final Servers servers;
  private final Temporal temporal;
  private final Time time;

  interface Temporal {
    Runs open() throws UnreachableException;
  }

  Readiness(Layout layout, GroupFile group, Servers servers, Temporal temporal, Time time) {
    this.layout = layout;
    this.group = group;
    this.servers = servers;
    this.temporal = temporal;
    this.time = time;
  }

  /** Waits until other hosts can connect to the servers on a newly joined host. */
  static void reachable(
      Layout layout, GroupFile group, Group.Opening opening, Time time, Consumer<String> say)
      throws RefusedException, InterruptedException, IOException {
    new Readiness(layout, group, opening.servers(group), () -> opening.runs(group), time)
        .await(
            group.servers().stream()
                .map(server ->
                    new Check(
                        server.name(),
                        () ->
                            opening.requireReachable(
                                group, server.withAddress(local(group, server)))))
                .toList(),
            say);
  }

  /** Gives up as soon as the gateway exits, instead of waiting for its restarts. */
  static void gateway(
      Layout layout,
      GroupFile group,
      ServerRecord gateway,
      Group.Opening opening,
      Time time,
      Consumer<String> say)
      throws RefusedException, InterruptedException, IOException {
    Readiness readiness =
        new Readiness(layout, group, opening.servers(group), () -> opening.runs(group), time);
    Check.Attempt attempt =
        group.isOfFirstHost()
            ? () -> readiness.describe(gateway)
            : () -> opening.requireReachable(group, gateway.withAddress(local(group, gateway)));
    readiness.await(List.of(new Check(gateway.name(), attempt, false)), say);
  }

  private static String local(GroupFile group, ServerRecord server) {
    return group.hosts().orElseThrow().local(server.address());
  }

  void servers(Predicate<Role> roles, Consumer<String> say)
      throws RefusedException, InterruptedException {
    await(
        group.servers().stream()
            .filter(server -> roles.test(server.role()))
            .map(server -> new Check(server.name(), () -> describe(server)))
            .toList(),
        say);
  }

  /** Waits for the Temporal server, if the group runs one. */
  void temporal(long generation, Consumer<String> say)
      throws RefusedException, InterruptedException {
    if (!group.temporal().embedded()) return;
    Check.Attempt serving =
        () -> {
          if (generation > 0 && ActiveTemporal.generation(layout) != generation)
            throw new IOException("its database still belongs to an earlier generation");
          temporal.open().requireServing();
        };
    await(List.of(new Check(Member.TEMPORAL, serving)), say);
  }

  /** Only the first host has a key with which to ask Temporal. */
  void polled(Consumer<String> say) throws RefusedException, InterruptedException {
    if (!group.temporal().embedded() || !group.isOfFirstHost()) return;
    String worker = group.servers(Role.WORKER).getFirst().name();
    await(List.of(new Check(worker, this::requirePoller)), say);
  }

  private void requirePoller() throws IOException {
    if (!temporal.open().polled()) throw new IOException("no worker is connected to Temporal yet");
  }

  private void describe(ServerRecord server) throws IOException, InterruptedException {
    // After a takeover, the copy of the catalog may still place its nodes on the lost hosts.
    if (server.role() == Role.CATALOG && Files.exists(layout.formerHost())) servers.catalog();
    Reply reply = servers.call(server.name(), new Command.Describe());
    if (reply instanceof Reply.ServerFacts facts
        && facts.name().equals(server.name())
        && facts.group().equals(group.group())) {
      return;
    }
    throw new IOException("%s answered %s".formatted(server.address(), reply.words()));
  }

  private void await(List<Check> checks, Consumer<String> say)
      throws RefusedException, InterruptedException {
    long deadline = time.nanos() + MAX.toNanos();
    Instant begun = time.now();
    Set<String> ended = new HashSet<>();
    Deque<Check> open = new ArrayDeque<>(checks);
    while (!open.isEmpty()) {
      Check check = open.removeFirst();
      try {
        check.attempt().make();
        say.accept(check.name() + " is ready");
      } catch (IOException e) {
        Optional<String> words = new LastOutput(layout).since(begun, check.name());
        if (time.nanos() - deadline > 0)
          throw failed(check, "is not ready after %d s".formatted(MAX.toSeconds()), words, e);
        if (words.isPresent()
            && !check.waitsForRestart()
            && new Processes(layout, ProcessTable.ofThisMachine()).find(check.name()).isEmpty())
          throw failed(check, "does not start", words, e);
        if (words.isPresent()) requireStartable(check.name());
        // The supervisor will restart the process, but that rarely helps, so report the reason now.
        if (words.isPresent() && !check.name().equals(Member.TEMPORAL) && ended.add(check.name()))
          say.accept("%s ended with: %s".formatted(check.name(), words.get()));
        open.addLast(check);
        time.sleep(LOOK_EVERY);
      }
    }
  }

  /**
   * The server may have exited because it is a stale copy of a server on another host (rule N6).
   */
  private void requireStartable(String server) throws RefusedException {
    try {
      Optional<Refusal> why = new ServerDirectory(layout, server).look();
      if (why.isPresent()) throw new RefusedException(why.get());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private RefusedException failed(
      Check check, String how, Optional<String> words, IOException last) {
    Processes processes = new Processes(layout, ProcessTable.ofThisMachine());
    if (processes.find(check.name()).filter(processes::isStuck).isPresent())
      return new RefusedException(
          Refusal.of(RefusalCode.UNREACHABLE, check.name() + " " + how)
              .found(HostFacts.LocalProcess.STUCK)
              .next(HostFacts.LocalProcess.UNSTICK));
    return new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, check.name() + " " + how)
            .attempted("start the group in " + layout.directory())
            .found(
                words
                    .map(text -> "it ended with: " + text)
                    .orElse(String.valueOf(last.getMessage())))
            .next(
                "see %s and %s; the supervisor keeps retrying; to check progress: backstay status"
                    .formatted(layout.log(check.name()), layout.printed(check.name()))));
  }
}
