package io.backstay.cli.temporal;

import io.backstay.cli.command.ShellCommand;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Layout;
import io.backstay.host.group.NodeLists;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.supervisor.Group;
import io.backstay.model.ActiveHost;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command.Activate;
import io.backstay.wire.Membership;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
import io.backstay.worker.TemporalAccess;
import io.backstay.worker.TemporalCheck;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/**
 * {@code temporal move} (rule N10). The move starts a new generation (rule C12). That fences the
 * workers of the old server, and the new ones start the open runs again.
 */
@Command(
    name = "move",
    description =
        "Move this group to a Temporal cluster, using mutual TLS. Open runs and schedules"
            + " continue there, even if the current server is lost; the list of earlier runs stays behind."
            + " If the command is interrupted, run it again. Run this command on each host that has a worker, starting with the"
            + " first host.",
    footer = {
      "  backstay temporal move temporal.example.com:7233 --ca temporal-ca.crt",
      "  backstay temporal move temporal.example.com:7233 --ca temporal-ca.crt --encrypt"
    })
public final class MoveTemporalCommand extends ShellCommand {

  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

  /** A new namespace takes a few seconds to propagate through a cluster. */
  private static final int READY_TRIES_MAX = 20;

  @Parameters(paramLabel = "ADDRESS", description = "HOST:PORT of the cluster.")
  private String address;

  @Mixin private TemporalPlaceOptions options = new TemporalPlaceOptions();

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
    if (group.isOfFirstHost()) activate(group, place);
    if (!place.equals(group.temporal())) processes.useTemporal(place, authority, shell::note);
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

  /** Names the new server in the catalog, and then closes the old one if it is a cluster. */
  private void activate(GroupFile group, GroupFile.TemporalPlace place)
      throws IOException, RefusedException, InterruptedException {
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      Membership now = NodeLists.current(servers);
      if (!now.active().flatMap(ActiveHost::external).equals(place.external()))
        servers.tell(
            Servers.CATALOG,
            new Activate(
                new ActiveHost(
                    now.activeNode().orElseThrow().name(),
                    now.generation() + 1,
                    place.external())));
      if (group
          .temporal()
          .external()
          .filter(former -> !place.external().equals(Optional.of(former)))
          .isEmpty()) return;
      try {
        connection.runs(group).leave(servers);
      } catch (UnreachableException e) {
        shell.note(
            "the former server does not answer. If it returns, delete its namespace %s; no worker uses it any more"
                .formatted(group.temporal().namespace()));
      }
    }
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
