package io.backstay.cli.temporal;

import io.backstay.cli.command.CliCommand;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.CatalogNodeListEditor;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command.SetActiveTemporalHost;
import io.backstay.wire.Membership;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalRunClient;
import io.backstay.worker.TemporalValidator;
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
 * {@code temporal move}. The move starts a new generation. That fences the workers of the old
 * server, and the new ones start the open runs again.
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
public final class MoveTemporalCommand extends CliCommand {

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  /** A new namespace takes a few seconds to propagate through a cluster. */
  private static final int READY_TRIES_MAX = 20;

  @Parameters(paramLabel = "ADDRESS", description = "HOST:PORT of the cluster.")
  private String address;

  @Mixin private TemporalClusterOptions options = new TemporalClusterOptions();

  /**
   * @param elsewhere commands to run on other hosts
   */
  record Result(String address, String namespace, List<String> elsewhere) {}

  @Override
  public Integer call() throws Exception {
    GroupLayout layout = cliContext.layout();
    GroupConfigFile group = cliContext.requireRunningGroup();
    if (options.isEncrypted() && group.temporal().payloadKey().isEmpty())
      requireNoRemoteWorkers(layout, group);
    GroupConfigFile.TemporalEndpoint place = options.endpoint(address, layout, group);
    byte[] authority = Files.readAllBytes(options.caFile());
    requireReady(place, group, OperatorCredentials.forTemporalClient(layout, group));
    GroupController processes = cliContext.localGroup().controller();
    if (group.isFirstHost()) activate(group, place);
    if (!place.equals(group.temporal()))
      processes.switchTemporalServer(place, authority, cliContext::printProgress);
    try (GroupConnection connection = new GroupConnection(layout, cliContext.env())) {
      processes.up(GroupStartOptions.DEFAULT, connection, cliContext::printProgress);
      Result result =
          new Result(address, place.namespace(), otherHostCommands(connection, group, place));
      cliContext.output().printObject(result, () -> text(result));
    }
    return 0;
  }

  /** Workers on other hosts would lack the key, so they could not process encrypted runs. */
  private void requireNoRemoteWorkers(GroupLayout layout, GroupConfigFile group)
      throws IOException, InterruptedException, BackstayException {
    try (GroupConnection connection = new GroupConnection(layout, cliContext.env())) {
      List<String> without =
          remoteWorkers(connection, group).stream().map(ServerRecord::name).toList();
      if (group.isFirstHost() && without.isEmpty()) return;
      throw ErrorCode.WRONG_STATE
          .exception("encryption can be enabled only if all workers are on the group's first host")
          .attempted("encrypt the workflow data stored at " + address)
          .found("workers on other hosts: " + String.join(", ", without))
          .next(
              "on the first host, run backstay server remove NAME for each of these"
                  + " workers, and repeat this command. Then add a new worker to each host, so"
                  + " that the host receives the key: backstay host invite HOST --workers 1"
                  + " --archives 0");
    }
  }

  private static List<ServerRecord> remoteWorkers(GroupConnection connection, GroupConfigFile group)
      throws IOException, InterruptedException {
    return connection.serverRpc(group).fetchCatalog().servers(Role.WORKER).stream()
        .filter(worker -> !group.hasLocalServer(worker.name()))
        .toList();
  }

  /** Creates whatever is missing on the new Temporal server, and checks the result. */
  private void requireReady(
      GroupConfigFile.TemporalEndpoint place, GroupConfigFile group, OperatorCredentials member)
      throws BackstayException, IOException, InterruptedException {
    TemporalClientConfig access = options.clientConfig(place, member);
    for (int tries = 1; ; tries++) {
      Optional<TemporalValidator.Finding> bad =
          cliContext.localGroup().checkTemporalRequirements(access, place.namespace()).stream()
              .filter(finding -> !finding.isOk())
              .findFirst();
      if (bad.isEmpty() && (tries > 1 || !group.isFirstHost())) return;
      boolean isHopeless =
          bad.filter(finding -> finding.part() == TemporalValidator.CheckKind.CONNECTION)
                  .isPresent()
              || !group.isFirstHost()
              || tries == READY_TRIES_MAX;
      if (isHopeless) throw notReadyError(place, bad.orElseThrow());
      if (tries > 1) cliContext.env().sleep(POLL_INTERVAL);
      try (TemporalRunClient there =
          TemporalRunClient.create(access, place.namespace(), group.group(), cliContext.env())) {
        there.prepareNamespace();
      } catch (UnreachableException e) {
        // The next check reports what is wrong.
      }
    }
  }

  private static BackstayException notReadyError(
      GroupConfigFile.TemporalEndpoint place, TemporalValidator.Finding bad) {
    return ErrorCode.WRONG_STATE
        .exception("the Temporal server does not meet this group's requirements")
        .attempted("use %s, namespace %s".formatted(place.address(), place.namespace()))
        .found(bad.found())
        .next(bad.next().orElseThrow());
  }

  /** Names the new server in the catalog, and then closes the old one if it is a cluster. */
  private void activate(GroupConfigFile group, GroupConfigFile.TemporalEndpoint place)
      throws IOException, BackstayException, InterruptedException {
    try (GroupConnection connection = new GroupConnection(cliContext.layout(), cliContext.env())) {
      ServerRpc servers = connection.serverRpc(group);
      Membership now = CatalogNodeListEditor.readMembership(servers);
      if (!now.active().flatMap(ActiveTemporalHost::external).equals(place.externalAddress()))
        servers.callExpectingSuccess(
            ServerRpc.CATALOG,
            new SetActiveTemporalHost(
                new ActiveTemporalHost(
                    now.catalogNodeOnActiveHost().orElseThrow().name(),
                    now.activeHostGeneration() + 1,
                    place.externalAddress())));
      if (group
          .temporal()
          .externalAddress()
          .filter(former -> !place.externalAddress().equals(Optional.of(former)))
          .isEmpty()) return;
      try {
        connection.runClient(group).decommissionNamespace(servers);
      } catch (UnreachableException e) {
        cliContext.printProgress(
            "the former server does not answer. If it returns, delete its namespace %s; no worker uses it any more"
                .formatted(group.temporal().namespace()));
      }
    }
  }

  private List<String> otherHostCommands(
      GroupConnection connection, GroupConfigFile group, GroupConfigFile.TemporalEndpoint place)
      throws IOException, InterruptedException {
    if (!group.isFirstHost()) return List.of();
    return remoteWorkers(connection, group).stream()
        .map(ServerRecord::addressHost)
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

  private static String text(Result result) {
    return "the group uses Temporal at %s, namespace %s%s"
        .formatted(
            result.address(),
            result.namespace(),
            result.elsewhere().stream()
                .map(command -> "%nnext: %s".formatted(command))
                .collect(Collectors.joining()));
  }
}
