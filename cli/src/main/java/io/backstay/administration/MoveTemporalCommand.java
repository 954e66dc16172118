package io.backstay.administration;

import io.backstay.command.GroupConnection;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupOptions;
import io.backstay.group.Layout;
import io.backstay.group.OperatorFiles;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.supervisor.Group;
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
 * {@code temporal move} (rule N10). Running work ends where it began: no run begins until the last
 * one has ended, and only then the group uses the other server. The former server is told for a
 * minute at a time that no run may begin. So if this command is killed, nothing has to be undone.
 */
@Command(
    name = "move",
    description =
        "Let this group use a Temporal cluster, with mutual TLS. Waits until the running work has "
            + "ended; new work is refused meanwhile, and continuous backup goes on. If the command "
            + "is interrupted, give it again, or type 'backstay up' to stay with the present "
            + "server. Type it on each host that has a worker, first where the group was made.",
    footer = {
      "  backstay temporal move temporal.example.com:7233 --ca temporal-ca.crt",
      "  backstay temporal move temporal.example.com:7233 --ca temporal-ca.crt --encrypt"
    })
public final class MoveTemporalCommand extends ShellCommand {
  private static final Duration LEFT_FOR = Duration.ofMinutes(1);
  private static final Duration LEAVE_AGAIN = Duration.ofSeconds(20);
  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

  /** A new namespace is known to all servers of a cluster after some seconds. */
  private static final int READY_TRIES_MAX = 20;

  private static final int RUNS_MAX = 100;

  /** For a cluster that continues without this group. */
  private static final Instant FOR_GOOD = Instant.parse("9999-12-31T00:00:00Z");

  @Parameters(paramLabel = "ADDRESS", description = "HOST:PORT of the cluster.")
  private String address;

  @Mixin private TemporalPlaceOptions options = new TemporalPlaceOptions();

  @Option(
      names = "--former-is-lost",
      description =
          "The present Temporal server does not work any more. What ran there has ended; the next "
              + "run of each volume continues its work.")
  private boolean formerIsLost;

  /**
   * @param elsewhere commands to type on other hosts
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
    requireReady(place, group, TemporalPlaceOptions.member(layout, group));
    Group processes = new Group(layout, shell.launch(), shell.time());
    if (!place.equals(group.temporal())) {
      if (formerIsLost || !group.isOfFirstHost())
        processes.useTemporal(place, authority, () -> true, this::say);
      else leave(processes, group, place, authority);
    }
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      processes.up(GroupOptions.DEFAULT, connection, this::say);
      Moved moved = new Moved(address, place.namespace(), elsewhere(connection, group, place));
      shell.output().object(moved, () -> text(moved));
    }
    return 0;
  }

  /** They do not have the key, so they could not continue the runs of the others. */
  private void requireNoWorkersElsewhere(Layout layout, GroupFile group)
      throws IOException, InterruptedException, RefusedException {
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      List<String> without =
          workersElsewhere(connection, group).stream().map(ServerRecord::name).toList();
      if (group.isOfFirstHost() && without.isEmpty()) return;
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "only a group with all workers on its first host can begin to encrypt")
              .attempted("encrypt what runs store at " + address)
              .found("workers on other hosts: " + String.join(", ", without))
              .next(
                  "on the first host: backstay server remove NAME for each of them, then this"
                      + " command. Then give each host a new worker, which gets the key: backstay"
                      + " host invite HOST --workers 1 --archives 0"));
    }
  }

  private static List<ServerRecord> workersElsewhere(GroupConnection connection, GroupFile group)
      throws IOException, InterruptedException {
    return connection.servers(group).catalog().servers(Role.WORKER).stream()
        .filter(worker -> !group.has(worker.name()))
        .toList();
  }

  private void say(String message) {
    shell.output().say("backstay: " + message);
  }

  /** Creates what is missing there, and checks the result. */
  private void requireReady(GroupFile.TemporalPlace place, GroupFile group, OperatorFiles member)
      throws RefusedException, IOException, InterruptedException {
    TemporalAccess access = options.access(place, member);
    for (int tries = 1; ; tries++) {
      Optional<TemporalCheck.Finding> bad =
          CheckTemporalCommand.findings(access, place, group, member).stream()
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
        // The next check says what is wrong.
      }
    }
  }

  private static RefusedException notReady(
      GroupFile.TemporalPlace place, TemporalCheck.Finding bad) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "that Temporal server is not ready for this group")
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
                place, authority, () -> isLeft(former, servers, group), this::say)) return;
        if (!open.equals(said))
          say(
              "waiting for the end of %s; 'backstay run cancel ID' ends a run early"
                  .formatted(open));
        said = open;
        shell.time().sleep(LOOK_EVERY);
      }
    } catch (UnreachableException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNREACHABLE, "the present Temporal server does not answer")
              .attempted("find out what still runs there")
              .found(String.valueOf(e.getMessage()))
              .next(
                  "backstay up, and give the command again; if that server is lost for good, add"
                      + " --former-is-lost"));
    }
  }

  private static String open(Runs former) throws UnreachableException {
    return former.list(Optional.empty(), Runs.Which.OPEN, RUNS_MAX).stream()
        .map(row -> row.run().workflowId())
        .collect(Collectors.joining(", "));
  }

  /** While no worker of this host runs. */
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
