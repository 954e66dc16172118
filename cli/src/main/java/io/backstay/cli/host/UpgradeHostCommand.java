package io.backstay.cli.host;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DryRunOption;
import io.backstay.client.GroupClient;
import io.backstay.client.server.NbdOutageImpact;
import io.backstay.client.status.CatalogStatus;
import io.backstay.client.status.StatusReport;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.Version;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ServerRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code host upgrade}. */
@Command(
    name = "upgrade",
    description =
        "Restart any servers on this host that are not yet running the installed version."
            + " Installing a package does not restart servers, because a volume's clients have to"
            + " wait while its storage server restarts. This command lists the affected clients and"
            + " asks for confirmation. Upgrade one host at a time, starting with the first"
            + " host; if the catalog has several nodes, start with its followers, then its leader. Until you use --finish, each host can be rolled back to the previous version.",
    footer = {
      "  backstay host upgrade --dry-run",
      "  backstay host upgrade",
      "  backstay host upgrade --finish"
    })
final class UpgradeHostCommand extends CliCommand {

  @Mixin private DryRunOption dryRun;

  @Option(
      names = "--yes",
      description = "Do not ask for confirmation, even if clients will have to wait.")
  private boolean yes;

  @Option(
      names = "--finish",
      description =
          "Enable the new features once all hosts are upgraded. Servers running the previous"
              + " version are refused from then on, so you cannot roll back.")
  private boolean finish;

  /**
   * @param software the installed version
   * @param servers servers that were, or would be, restarted
   * @param waiting disks whose clients will stall for a few seconds
   * @param next hosts not yet on the installed version
   */
  record Result(
      String host,
      String software,
      List<String> servers,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> waiting,
      List<String> next) {}

  @Override
  public Integer call() throws Exception {
    LocalGroup local = cliContext.localGroup();
    GroupConfigFile group = local.requireRunning();
    GroupClient client = local.client(group);
    StatusReport report = client.status().report();
    List<StatusReport.Server> all = report.servers();
    if (finish) {
      requireAll(all);
      client.servers().finishUpgrade();
      print(
          new Result(group.host(), Version.fullVersion(), List.of(), List.of(), List.of()),
          done -> "the group uses all features of %s".formatted(done.software()));
      return 0;
    }
    requireNext(group, all, report.catalog().filter(CatalogStatus::hasMultipleVoters));
    List<ServerRecord> outdated =
        group.servers().stream()
            .filter(server ->
                all.stream()
                    .anyMatch(listed -> listed.name().equals(server.name()) && isOutdated(listed)))
            .toList();
    List<String> names = outdated.stream().map(ServerRecord::name).toList();
    NbdOutageImpact used =
        client.servers().nbdOutageImpact(outdated, NbdOutageImpact.OutageKind.RESTART);
    if (!dryRun.isSet()) {
      if (!yes)
        new ConfirmationPrompt(cliContext).confirmClientDisconnect(used, "upgrade " + group.host());
      local.up(
          GroupStartOptions.DEFAULT,
          List.of(),
          cliContext::printProgress); // Replaces the supervisor; clients are unaffected.
      if (!names.isEmpty())
        local.controller().restartServers(names, local.connection(), cliContext::printProgress);
    }
    print(
        new Result(
            group.host(), Version.fullVersion(), names, used.lines(), otherHosts(group, all)),
        done -> text(done, dryRun.isSet()));
    return 0;
  }

  /**
   * Refuses unless all servers are upgraded, because an older server could not read the new
   * formats.
   */
  private static void requireAll(List<StatusReport.Server> all) throws BackstayException {
    List<String> others = new ArrayList<>();
    for (StatusReport.Server server : all)
      if (server.state() != StatusReport.ProcessState.UP || isOutdated(server))
        others.add(
            "%s on %s: %s"
                .formatted(
                    server.name(), server.host(), server.software().orElse("it does not answer")));
    if (others.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception("not all servers are running %s".formatted(Version.fullVersion()))
        .attempted("enable the new features")
        .found(String.join("\n", others))
        .next("on each of these hosts, run: backstay host upgrade");
  }

  private static boolean isOutdated(StatusReport.Server server) {
    return server.software().filter(version -> !version.equals(Version.fullVersion())).isPresent();
  }

  private static List<String> otherHosts(GroupConfigFile group, List<StatusReport.Server> all) {
    return all.stream()
        .filter(server -> !server.host().equals(group.host()) && isOutdated(server))
        .map(StatusReport.Server::host)
        .distinct()
        .toList();
  }

  /**
   * Checks that this host may be upgraded now. The catalog must be upgraded first, because an old
   * catalog may not understand a new server. All other hosts must be reachable; otherwise this host
   * might hold the only copy that still receives new data.
   */
  private static void requireNext(
      GroupConfigFile group, List<StatusReport.Server> all, Optional<CatalogStatus> nodes)
      throws BackstayException {
    ErrorInfo error =
        ErrorInfo.of(ErrorCode.WRONG_STATE, "another host needs attention first")
            .attempted("upgrade " + group.host());
    String catalog = group.firstHostCatalogNode().name();
    if (nodes.isPresent()) requireUpgradeOrder(group, all, nodes.get(), error);
    else if (!group.isFirstHost()
        && all.stream().anyMatch(server -> server.name().equals(catalog) && isOutdated(server)))
      throw new BackstayException(
          error
              .found(
                  "the catalog's host, %s, is running a different version"
                      .formatted(group.firstHostCatalogNode().addressHost()))
              .next(
                  "on %s, install the new package, then run: backstay host upgrade. To roll back to an earlier version, start with this host: backstay server restart"
                      .formatted(group.firstHostCatalogNode().addressHost())));
    List<StatusReport.Server> unreachable =
        all.stream()
            .filter(server ->
                !server.host().equals(group.host())
                    && server.state() != StatusReport.ProcessState.UP)
            .toList();
    if (unreachable.isEmpty()) return;
    throw new BackstayException(
        error
            .found(
                unreachable.stream()
                    .map(server ->
                        "%s on %s does not answer".formatted(server.name(), server.host()))
                    .collect(Collectors.joining("\n")))
            .next(
                "see 'backstay doctor'; to upgrade anyway: backstay up && backstay server restart"));
  }

  /**
   * With several nodes, the followers come first, then the leader, then the hosts without a node. A
   * node restarts only while all others are fine, so the catalog keeps its majority.
   */
  static void requireUpgradeOrder(
      GroupConfigFile group, List<StatusReport.Server> all, CatalogStatus nodes, ErrorInfo error)
      throws BackstayException {
    boolean isFollower =
        group
            .localCatalogNode()
            .filter(own -> !nodes.leader().equals(Optional.of(own.name())))
            .isPresent();
    List<CatalogStatus.Node> others =
        nodes.nodes().stream().filter(node -> !group.hasLocalServer(node.name())).toList();
    List<String> before =
        others.stream()
            .filter(node ->
                !isFollower
                    && all.stream()
                        .anyMatch(
                            server -> server.name().equals(node.name()) && isOutdated(server)))
            .sorted(Comparator.comparing(node -> node.role() == CatalogStatus.RaftRole.LEADER))
            .map(CatalogStatus.Node::host)
            .toList();
    if (!before.isEmpty())
      throw new BackstayException(
          error
              .found(
                  "the catalog nodes on %s are running a different version"
                      .formatted(String.join(", ", before)))
              .next(
                  "on %s, install the new package, then run: backstay host upgrade"
                      .formatted(before.getFirst())));
    if (group.localCatalogNode().isPresent()
        && !nodes.isMembershipSettled(
            others.stream().map(CatalogStatus.Node::name).collect(Collectors.toSet())))
      throw new BackstayException(
          error
              .found("the catalog would lose its majority while this host's node restarts")
              .next("backstay catalog status"));
  }

  private static String text(Result done, boolean dryRun) {
    List<String> lines = new ArrayList<>();
    String servers = String.join(", ", done.servers());
    if (done.servers().isEmpty())
      lines.add("all servers on %s are running %s".formatted(done.host(), done.software()));
    else if (dryRun) {
      lines.add("would restart %s, one at a time".formatted(servers));
      for (String disk : done.waiting()) lines.add("clients would wait a few seconds: " + disk);
    } else lines.add("%s: %s run %s now".formatted(done.host(), servers, done.software()));
    for (String host : done.next())
      lines.add(
          "%s is running a different version; on that host, run: backstay host upgrade"
              .formatted(host));
    return String.join("\n", lines);
  }
}
