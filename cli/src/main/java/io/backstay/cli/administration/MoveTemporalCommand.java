package io.backstay.cli.administration;

import io.backstay.cli.command.ShellCommand;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.supervisor.Group;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
import io.backstay.worker.TemporalAccess;
import io.backstay.worker.TemporalCheck;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code temporal move} (rule N10). Runs finish on the Temporal server where they started, so the
 * command blocks new runs, waits for open runs to finish, and then switches servers. The block on
 * the old server expires after a minute unless it is renewed, so nothing has to be undone if this
 * command is killed.
 */
@Command(
    name = "move",
    description =
        "Move this group to a Temporal cluster, using mutual TLS. Waits for all runs to"
            + " finish. In the meantime, new runs are refused, but continuous backup keeps running."
            + " If the command is interrupted, run it again, or run 'backstay up' to stay with the"
            + " current server. Run this command on each host that has a worker, starting with the"
            + " host where the group was created.",
    footer = {
      "  backstay temporal move temporal.example.com:7233 --ca temporal-ca.crt",
      "  backstay temporal move temporal.example.com:7233 --ca temporal-ca.crt --encrypt"
    })
public final class MoveTemporalCommand extends ShellCommand {
  private static final Duration LEFT_FOR = Duration.ofMinutes(1);
  private static final Duration LEAVE_AGAIN = Duration.ofSeconds(20);
  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

  /** A new namespace takes a few seconds to propagate through a cluster. */
  private static final int READY_TRIES_MAX = 20;

  private static final int RUNS_MAX = 100;

  /** The old cluster keeps running without this group, so new runs there are blocked forever. */
  private static final Instant FOR_GOOD = Instant.parse("9999-12-31T00:00:00Z");

  @Parameters(paramLabel = "ADDRESS", description = "HOST:PORT of the cluster.")
  private String address;

  @Mixin private TemporalPlaceOptions options = new TemporalPlaceOptions();

  @Option(
      names = "--former-is-lost",
      description =
          "Use this if the current Temporal server is permanently lost. Its runs are treated"
              + " as ended; the next run of each volume resumes the unfinished work.")
  private boolean formerIsLost;

  /**
   * @param elsewhere commands to run on other hosts
   */
  record Moved(String address, String namespace, List<String> elsewhere) {}

  @Override
  public Integer call() throws Exception {
    Layout layout = shell.layout();
    GroupFile group = shell.group();
    if (options.isEncrypted() && group.temporal().payloadKey().isEmpty())
      requireNoWorkersElsewhere(layout, group);
    GroupFile.TemporalPlace place = options.place(address, layout, group);
    byte[] authority = Files.readAllBytes(options.authority());
    requireReady(place, group, OperatorFiles.ofMember(layout, group));
    Group processes = shell.localGroup().processes();
    if (!place.equals(group.temporal())) {
      if (formerIsLost || !group.isOfFirstHost())
        processes.useTemporal(place, authority, () -> true, shell::note);
      else leave(processes, group, place, authority);
    }
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      processes.up(GroupOptions.DEFAULT, connection, shell::note);
      Moved moved = new Moved(address, place.namespace(), elsewhere(connection, group, place));
      shell.output().object(moved, () -> text(moved));
    }
    return 0;
  }

  /** Workers on other hosts would lack the key, so they could not process encrypted runs. */
  private void requireNoWorkersElsewhere(Layout layout, GroupFile group)
      throws IOException, InterruptedException, RefusedException {
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      List<String> without =
          workersElsewhere(connection, group).stream().map(ServerRecord::name).toList();
      if (group.isOfFirstHost() && without.isEmpty()) return;
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "encryption can be enabled only if all workers are on the group's first host")
              .attempted("encrypt the workflow data stored at " + address)
              .found("workers on other hosts: " + String.join(", ", without))
              .next(
                  "on the first host, run backstay server remove NAME for each of these"
                      + " workers, and repeat this command. Then add a new worker to each host, so"
                      + " that the host receives the key: backstay host invite HOST --workers 1"
                      + " --archives 0"));
    }
  }

  private static List<ServerRecord> workersElsewhere(GroupConnection connection, GroupFile group)
      throws IOException, InterruptedException {
    return connection.servers(group).catalog().servers(Role.WORKER).stream()
        .filter(worker -> !group.has(worker.name()))
        .toList();
  }

  /** Creates whatever is missing on the new Temporal server, and checks the result. */
  private void requireReady(GroupFile.TemporalPlace place, GroupFile group, OperatorFiles member)
      throws RefusedException, IOException, InterruptedException {
    TemporalAccess access = options.access(place, member);
    for (int tries = 1; ; tries++) {
      Optional<TemporalCheck.Finding> bad =
          shell.localGroup().checkTemporal(access, place.namespace()).stream()
              .filter(one -> !one.isGood())
              .findFirst();
      if (bad.isEmpty() && (tries > 1 || !group.isOfFirstHost())) return;
      boolean isHopeless =
          bad.filter(one -> one.part() == TemporalCheck.Part.CONNECTION).isPresent()
              || !group.isOfFirstHost()
              || tries == READY_TRIES_MAX;
      if (isHopeless) throw notReady(place, bad.orElseThrow());
      if (tries > 1) shell.time().sleep(LOOK_EVERY);
      try (Runs there = Runs.connect(access, place.namespace(), group.group(), shell.time())) {
        there.arrive();
      } catch (UnreachableException e) {
        // The next check reports what is wrong.
      }
    }
  }

  private static RefusedException notReady(
      GroupFile.TemporalPlace place, TemporalCheck.Finding bad) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "the Temporal server does not meet this group's requirements")
            .attempted("use %s, namespace %s".formatted(place.address(), place.namespace()))
            .found(bad.found())
            .next(bad.next().orElseThrow()));
  }

  private void leave(
      Group processes, GroupFile group, GroupFile.TemporalPlace place, byte[] authority)
      throws IOException, RefusedException, InterruptedException {
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      Runs former = connection.runs(group);
      Instant until = Instant.EPOCH;
      String said = "";
      while (true) {
        Instant now = shell.time().now();
        if (now.plus(LEAVE_AGAIN).isAfter(until)) {
          until = now.plus(LEFT_FOR);
          former.leave(until, servers);
        }
        String open = open(former);
        if (open.isEmpty()
            && processes.useTemporal(
                place, authority, () -> isLeft(former, servers, group), shell::note)) return;
        if (!open.equals(said))
          shell.note(
              "waiting for %s to finish; to stop a run early: backstay run cancel ID"
                  .formatted(open));
        said = open;
        shell.time().sleep(LOOK_EVERY);
      }
    } catch (UnreachableException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNREACHABLE, "the current Temporal server does not answer")
              .attempted("list the runs still in progress on that server")
              .found(String.valueOf(e.getMessage()))
              .next(
                  "run backstay up, and then run the command again; if that server is"
                      + " permanently lost, add --former-is-lost"));
    }
  }

  private static String open(Runs former) throws UnreachableException {
    return former.list(Optional.empty(), Runs.Which.OPEN, RUNS_MAX).stream()
        .map(row -> row.run().workflowId())
        .collect(Collectors.joining(", "));
  }

  /** Call only while no worker is running on this host. */
  private static boolean isLeft(Runs former, Servers servers, GroupFile group)
      throws IOException, RefusedException, InterruptedException {
    if (!open(former).isEmpty()) return false;
    if (!group.temporal().embedded()) former.leave(FOR_GOOD, servers);
    return true;
  }

  private List<String> elsewhere(
      GroupConnection connection, GroupFile group, GroupFile.TemporalPlace place)
      throws IOException, InterruptedException {
    if (!group.isOfFirstHost()) return List.of();
    return workersElsewhere(connection, group).stream()
        .map(ServerRecord::host)
        .distinct()
        .map(host ->
            "ssh %s backstay temporal move %s --name %s --namespace %s --ca FILE%s"
                .formatted(
                    host,
                    address,
                    place.cluster().orElseThrow(),
                    place.namespace(),
                    options.isEncrypted() ? " --encrypt" : ""))
        .toList();
  }

  private static String text(Moved moved) {
    return "the group uses Temporal at %s, namespace %s%s"
        .formatted(
            moved.address(),
            moved.namespace(),
            moved.elsewhere().stream()
                .map(command -> "%nnext: %s".formatted(command))
                .collect(Collectors.joining()));
  }
}
