package io.backstay.client.server;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.PartialResult;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.Command;
import io.backstay.wire.Command.WriteServer;
import io.backstay.wire.Membership;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.DrainPreview;
import io.backstay.workflow.placement.DrainWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;

/** The group's servers and hosts as the catalog lists them. Does not start or stop processes. */
public final class ServerClient {
  /** A dead host must not delay each command for long. */
  private static final Duration LOG_MAX = Duration.ofSeconds(2);

  private final ClientConnection connection;
  private final ServerRpc servers;

  public ServerClient(ClientConnection connection) {
    this.connection = connection;
    this.servers = connection.serverRpc();
  }

  /** All servers in the catalog. Uses the newest cached copy if the catalog is unreachable. */
  public List<ServerRecord> list() throws IOException, InterruptedException {
    return servers.fetchCatalog().servers();
  }

  /** The servers and the list of nodes. */
  public Membership membership() throws IOException, InterruptedException {
    return servers.fetchCatalog().membership();
  }

  /** Whether the catalog server is reachable. */
  public boolean isCatalogReachable() throws IOException, InterruptedException {
    try {
      return !servers.fetchCatalog().isCopy();
    } catch (UnreachableException e) {
      return false;
    }
  }

  /**
   * Adds, changes and removes labels. Other labels are kept.
   *
   * @throws BackstayException {@code unknown-server}
   */
  public LabelChange updateLabels(String server, Map<String, String> labels, List<String> removed)
      throws BackstayException, IOException, InterruptedException {
    return compareAndSetLabels(servers, server, ServerRecord.validateLabels(labels), removed);
  }

  /** Retries are needed because another client may change the server between our read and write. */
  private static final int TRIES_MAX = 10;

  /** Compare-and-set, so that concurrent changes are not lost. */
  static LabelChange compareAndSetLabels(
      ServerRpc servers, String name, Map<String, String> given, List<String> removed)
      throws IOException, InterruptedException, BackstayException {
    for (int tries = 1; ; tries++) {
      Reply.CatalogRecords records =
          servers.query(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
      ServerRecord before =
          records.findServer(name).orElseThrow(() -> unknownServerError(records, name));
      Map<String, String> labels = new TreeMap<>(before.labels());
      labels.putAll(given);
      labels.keySet().removeAll(removed);
      ServerRecord after = before.withLabels(labels);
      LabelChange changed = new LabelChange(name, after.labels(), before.labels());
      if (after.equals(before)) return changed;
      Reply reply =
          servers.call(
              ServerRpc.CATALOG, new WriteServer(after, records.serverVersions().get(name)));
      boolean conflict =
          reply instanceof Reply.Refused refused
              && refused.error().code() == ErrorCode.VERSION_CONFLICT;
      if (conflict && tries < TRIES_MAX) continue;
      if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
      return changed;
    }
  }

  private static BackstayException unknownServerError(Reply.CatalogRecords records, String name) {
    return ErrorCode.UNKNOWN_SERVER
        .exception("there is no server '%s'".formatted(name))
        .found(
            records.servers().stream()
                .map(ServerRecord::name)
                .sorted()
                .collect(Collectors.joining(", ")))
        .next("to see all servers: backstay server list");
  }

  /** Stores a server's new address. */
  public void updateAddress(ServerRecord moved)
      throws BackstayException, IOException, InterruptedException {
    long version = records().serverVersions().getOrDefault(moved.name(), 0L);
    servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.WriteServer(moved, version));
  }

  /** Switches the group to the newest protocol. From then on, older servers are rejected. */
  public void finishUpgrade() throws BackstayException, IOException, InterruptedException {
    Reply.CatalogRecords records = records();
    ServerRecord first = records.membership().catalogNodeOnFirstHost().orElseThrow();
    long version = records.serverVersions().getOrDefault(first.name(), 0L);
    servers.callExpectingSuccess(
        ServerRpc.CATALOG,
        new Command.WriteServer(first.withProtocolVersion(ProtocolVersion.VERSION_MAX), version));
  }

  private Reply.CatalogRecords records()
      throws BackstayException, IOException, InterruptedException {
    return servers.query(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
  }

  /** For each volume that depends on the server, the first step that a drain would take. */
  public List<DrainPreview> previewDrain(DrainWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    return DrainPreview.of(servers, connection.env(), input);
  }

  /** The volumes and exports of these servers that NBD clients are using. */
  public NbdOutageImpact nbdOutageImpact(
      Collection<ServerRecord> where, NbdOutageImpact.OutageKind outage)
      throws InterruptedException {
    return NbdOutageImpact.query(servers, where, outage);
  }

  /**
   * @throws BackstayException if the server has an open export, or has clients on a volume that the
   *     catalog does not list
   */
  public void requireUnused(String server)
      throws BackstayException, IOException, InterruptedException {
    ServerUsageChecker.requireUnused(servers, server);
  }

  /**
   * Removes a host and all its servers from the catalog.
   *
   * @throws BackstayException if a volume or a schedule needs one of these servers
   */
  public void removeHost(String host) throws BackstayException, IOException, InterruptedException {
    servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.RemoveHost(host));
  }

  /**
   * Reconnects a server whose history has diverged from the catalog's. The server's data is
   * quarantined, not deleted.
   *
   * @throws BackstayException {@code wrong-state} if the server has not diverged
   */
  public RejoinResult rejoinDivergedServer(String server)
      throws BackstayException, IOException, InterruptedException {
    CatalogCopyStatus info =
        servers
            .query(server, new Command.DescribeServer(), Reply.ServerInfo.class)
            .catalog()
            .filter(known -> known.other().isPresent())
            .orElseThrow(() ->
                ErrorCode.WRONG_STATE
                    .exception(server + " has not diverged from the catalog")
                    .attempted("let %s rejoin the group".formatted(server))
                    .next("backstay doctor"));
    String history = info.other().orElseThrow().history().id();
    servers.callExpectingSuccess(server, new Command.Rejoin(history));
    return new RejoinResult(server, info.known().history().id(), history);
  }

  /** Sends the new operator list to all servers. Returns the reason for each unreachable server. */
  public Map<String, String> broadcastOperatorList(SignedContent operators)
      throws BackstayException, IOException, InterruptedException {
    Map<String, String> missing = new TreeMap<>();
    for (ServerRecord server : list()) {
      try {
        servers.callExpectingSuccess(server.name(), new Command.ChangeOperators(operators));
      } catch (IOException e) {
        missing.put(server.name(), String.valueOf(e.getMessage()));
      } catch (BackstayException e) {
        // A compromised gateway must not keep the list from the remaining servers.
        if (server.role() != Role.GATEWAY) throw e;
        missing.put(server.name(), e.error().message());
      }
    }
    return missing;
  }

  /**
   * Lists the most recent commands from all hosts but the given one. Missing responses are keyed by
   * host name, not server name.
   *
   * @param last number of commands per host
   */
  public PartialResult<List<AuditEntry>> remoteAuditEntries(String host, int last)
      throws IOException, InterruptedException {
    List<AuditEntry> commands = new ArrayList<>();
    Map<String, String> missing = new TreeMap<>();
    Set<String> done = new HashSet<>(Set.of(host));
    // Installed from the package, only storage servers and archives can read all logs of their
    // host.
    List<Role> preferred = List.of(Role.WORKER, Role.STORAGE, Role.ARCHIVE);
    List<ServerRecord> all = list();
    for (ServerRecord server :
        all.stream()
            .filter(record -> record.canReportForHost(all))
            .sorted(Comparator.comparing(record -> -preferred.indexOf(record.role())))
            .toList()) {
      if (done.contains(server.host())) continue;
      try {
        commands.addAll(
            servers
                .query(server.name(), new Command.ListAuditEntries(last), Reply.AuditEntries.class)
                .commands());
        done.add(server.host());
        missing.remove(server.host());
      } catch (IOException | BackstayException e) {
        missing.put(server.host(), String.valueOf(e.getMessage()));
      }
    }
    return new PartialResult<>(commands, missing);
  }

  /**
   * Logs a command that was run on a host without servers. Archives are tried first, because in a
   * Debian package installation the catalog cannot write to its host's command log.
   */
  public void recordAuditEntry(AuditEntry command)
      throws BackstayException, IOException, InterruptedException {
    if (recordAuditOnCatalogHosts(command)) return;
    for (ServerRecord archive : servers.fetchCatalog().servers(Role.ARCHIVE)) {
      try {
        servers.callExpectingSuccess(archive.name(), new Command.AddAuditEntry(command));
        return;
      } catch (UnreachableException e) {
        // Try the next server.
      }
    }
    servers.callExpectingSuccess(
        connection.firstCatalogNodeName(), new Command.AddAuditEntry(command));
  }

  /**
   * If the catalog has several nodes, logs a command on each of their hosts, so that the loss of
   * one hides nothing. Each such host has a worker, which keeps a log of its own.
   *
   * @return whether any other host has logged it
   */
  public boolean recordAuditOnCatalogHosts(AuditEntry command)
      throws IOException, InterruptedException {
    Membership group = servers.fetchCatalog().membership();
    if (!group.isCatalogReplicated()) return false;
    AtomicBoolean isLogged = new AtomicBoolean();
    List<Runnable> calls = new ArrayList<>();
    for (ServerRecord node : group.catalogNodes())
      group.servers().stream()
          .filter(server ->
              server.role() == Role.WORKER
                  && server.host().equals(node.host())
                  && !server.host().equals(command.host()))
          .findFirst()
          .ifPresent(worker ->
              calls.add(() -> {
                if (tryAudit(worker, command)) isLogged.set(true);
              }));
    connection.env().startVirtualThreads("log the command", calls).await(LOG_MAX);
    return isLogged.get();
  }

  private boolean tryAudit(ServerRecord worker, AuditEntry command) {
    try {
      return servers.call(worker.name(), new Command.AddAuditEntry(command)) instanceof Reply.Done;
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /**
   * @param labels labels after the change
   * @param before labels before the change
   */
  public record LabelChange(
      String server, Map<String, String> labels, Map<String, String> before) {}

  /**
   * @param left the server's previous history
   * @param history the server's current history
   */
  public record RejoinResult(String server, String left, String history) {}
}
