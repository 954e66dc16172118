package io.backstay.administration;

import io.backstay.command.GroupConnection;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupOptions;
import io.backstay.group.Hosts;
import io.backstay.group.Layout;
import io.backstay.group.ServerDirectory;
import io.backstay.host.CopiesElsewhere;
import io.backstay.kit.KeptFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.status.StatusReport;
import io.backstay.supervisor.Group;
import io.backstay.supervisor.LostCatalog;
import io.backstay.supervisor.ProcessIdentity;
import io.backstay.terminal.Output;
import io.backstay.terminal.Quantity;
import java.io.IOException;
import java.time.Instant;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code up}: starts the group on this machine and leaves a supervisor running (rule K8). */
@Command(
    name = "up",
    description =
        "Start the group on this machine, or create it. Returns when all servers are "
            + "ready. If it runs already, nothing changes. You can add servers by giving a "
            + "larger number; 'server remove' removes one. A supervisor restarts servers that "
            + "die.",
    footer = {
      "  backstay up --dir /srv/backstay",
      "  backstay up --storages 2 --proxies 2 --archives 2"
    })
public final class UpCommand extends ShellCommand {
  @Option(
      names = "--temporal",
      paramLabel = "HOST:PORT",
      description = "Use an existing Temporal server instead of starting one.")
  private String temporal;

  @Option(
      names = "--namespace",
      paramLabel = "NS",
      description = "Temporal namespace of the group. Default: backstay.")
  private String namespace;

  @Option(
      names = "--storages",
      paramLabel = "N",
      description = "Number of storages (s0, s1 ...). Default: 1, or as many as there are.")
  private Integer storages;

  @Option(
      names = "--proxies",
      paramLabel = "N",
      description = "Number of proxies (p0, p1 ...). Default: 1, or as many as there are.")
  private Integer proxies;

  @Option(
      names = "--archives",
      paramLabel = "N",
      description = "Number of archives (a0, a1 ...). Default: 1, or as many as there are.")
  private Integer archives;

  @Option(
      names = "--address",
      paramLabel = "ADDRESS",
      description =
          "Name or IP address by which other hosts reach this one. Its servers then listen for "
              + "them, at ports from 17700 on, and hosts can join: see 'backstay host invite'. "
              + "Default: the group is for this machine only.")
  private Optional<String> address = Optional.empty();

  @Option(
      names = "--listen",
      paramLabel = "IP",
      description = "With --address: IP address where the servers listen. Default: all.")
  private String listen = Hosts.EVERYWHERE;

  @Option(
      names = "--label",
      paramLabel = "LABEL=VALUE",
      description =
          "Where the servers are that this command creates, such as rack=r1. Existing servers keep "
              + "their labels: see 'backstay server set'.")
  private Map<String, String> labels = Map.of();

  @Option(
      names = "--replace",
      paramLabel = "SERVER",
      split = ",",
      description =
          "The files of these servers are lost: start them with an empty directory, a catalog with"
              + " the newest copy that another server has. 'backstay doctor' then says how the"
              + " volumes get their data again. Can be given several times.")
  private List<String> replaced = List.of();

  @Option(
      names = "--test",
      description =
          "Make a group in which 'backstay test' may simulate failures. Only when it is created.")
  private boolean test;

  @Option(
      names = "--while",
      hidden = true,
      paramLabel = "PID",
      description = "Stop the group when this process ends.")
  private Long onlyWhile;

  @Override
  public Integer call() throws Exception {
    Layout layout = shell.layout();
    Output output = shell.output();
    long begun = shell.time().nanos();
    Group group = new Group(layout, shell.launch(), shell.time());
    GroupOptions options =
        new GroupOptions(
            Optional.ofNullable(temporal),
            Optional.ofNullable(namespace),
            Optional.ofNullable(onlyWhile),
            servers(),
            labels,
            test,
            address,
            listen);
    compareCatalog(layout, group);
    for (String server : replaced) {
      requireStopped(group, server);
      replace(layout, server);
    }
    try (GroupConnection connection = new GroupConnection(layout, shell.time())) {
      if (temporal != null && !layout.exists())
        connection.requireFree(temporal, options.temporalNamespace());
      GroupFile file = group.up(options, connection, message -> output.say("backstay: " + message));
      StatusReport report = connection.survey(file);
      double seconds = (shell.time().nanos() - begun) / 1e9;
      List<String> outdated = RestartServerCommand.outdatedHere(report, file);
      if (!outdated.isEmpty())
        output.say(
            "backstay: still running another version: %s; to restart them one by one: backstay server restart"
                .formatted(String.join(", ", outdated)));
      output.object(
          report,
          () ->
              "up in %.1f s: group %s in %s%n%s"
                  .formatted(seconds, file.group(), layout.directory(), administration(file)));
    }
    return 0;
  }

  private static String administration(GroupFile group) {
    GroupFile.TemporalPlace temporal = group.temporal();
    if (!group.isOfFirstHost())
      return "the group is administered on host " + group.catalog().host();
    return temporal.uiUrl().isEmpty()
        ? "Temporal: %s (namespace %s)".formatted(temporal.address(), temporal.namespace())
        : "Temporal web UI: %s (namespace %s)".formatted(temporal.uiUrl(), temporal.namespace());
  }

  /**
   * If this whole host was reset to a snapshot, only other hosts know that its catalog is old. So
   * their copies are fetched before the catalog starts or is replaced (rule N1).
   */
  private void compareCatalog(Layout layout, Group group)
      throws IOException, InterruptedException, RefusedException {
    if (!KeptFile.isWhole(layout.groupFile())) return;
    GroupFile file = shell.localGroup().read();
    String catalog = file.catalog().name();
    boolean runs = group.process(catalog).isPresent();
    if (file.hosts().isEmpty() || !file.has(catalog) || (runs && !replaced.contains(catalog)))
      return;
    try {
      new CopiesElsewhere(shell.time()).fetch(layout);
    } catch (IOException e) {
      shell
          .output()
          .say("backstay: other hosts were not asked for their copies: " + e.getMessage());
    }
    // It could start if no other host answered then.
    if (runs
        && new LostCatalog(layout, file).lookAtFiles().filter(LostCatalog.Lost::isOld).isPresent())
      group.kill(catalog);
  }

  /**
   * Refuses if the server's process still runs: it may serve clients from open files that are
   * already deleted.
   */
  private static void requireStopped(Group group, String server) throws RefusedException {
    Optional<ProcessIdentity> process = group.process(server);
    if (process.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, server + " is still running")
            .attempted("start %s without its files".formatted(server))
            .found(
                "pid %d, which may still use the files that are missing"
                    .formatted(process.get().pid()))
            .next("stop the group first: backstay down; then give this command again"));
  }

  private void replace(Layout layout, String lost) throws IOException, RefusedException {
    GroupFile group = shell.localGroup().read();
    Optional<Role> role =
        group.servers().stream()
            .filter(server -> server.name().equals(lost))
            .map(ServerRecord::role)
            .findFirst();
    if (role.equals(Optional.of(Role.CATALOG))) {
      Optional<Instant> copied = new LostCatalog(layout, group).replace();
      shell
          .output()
          .say(
              copied
                  .map(at ->
                      "backstay: %s begins with its copy of %s; what was added or changed after that is missing"
                          .formatted(lost, Quantity.time(at)))
                  .orElse(
                      "backstay: %s begins empty, because no server has a copy".formatted(lost)));
      return;
    }
    if (role.filter(ServerDirectory::isOf).isEmpty())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.UNKNOWN_SERVER,
                  "this host has no storage, proxy, archive or catalog of that name")
              .attempted("start %s without its files".formatted(lost))
              .next("run the command on the server's host; 'backstay server list' shows it"));
    new ServerDirectory(layout, lost)
        .replace()
        .ifPresent(aside ->
            shell
                .output()
                .say(
                    "backstay: the files of another server, which were at the place of %s, are now in %s"
                        .formatted(lost, aside)));
  }

  private Map<Role, Integer> servers() {
    Map<Role, Integer> servers = new EnumMap<>(Role.class);
    if (storages != null) servers.put(Role.STORAGE, storages);
    if (proxies != null) servers.put(Role.PROXY, proxies);
    if (archives != null) servers.put(Role.ARCHIVE, archives);
    return servers;
  }
}
