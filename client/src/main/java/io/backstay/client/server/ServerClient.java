package io.backstay.client.server;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.model.GivenCommand;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.Command;
import io.backstay.wire.Command.WriteServer;
import io.backstay.wire.Membership;
import io.backstay.wire.Protocol;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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

  private final Connection connection;
  private final Servers servers;

  public ServerClient(Connection connection) {
    this.connection = connection;
    this.servers = connection.servers();
  }

  /** All servers in the catalog. Uses the newest cached copy if the catalog is unreachable. */
  public List<ServerRecord> all() throws IOException, InterruptedException {
    return servers.catalog().servers();
  }

  /** The servers and the list of nodes. */
  public Membership membership() throws IOException, InterruptedException {
    return servers.catalog().membership();
  }

  /** Whether the catalog server is reachable. */
  public boolean catalogAnswers() throws IOException, InterruptedException {
    try {
      return !servers.catalog().isCopy();
    } catch (UnreachableException e) {
      return false;
    }
  }

  /**
   * Adds, changes and removes labels. Other labels are kept.
   *
   * @throws RefusedException {@code unknown-server}
   */
  public Changed label(String server, Map<String, String> labels, List<String> removed)
      throws RefusedException, IOException, InterruptedException {
    return change(servers, server, ServerRecord.checked(labels), removed);
  }

  /** Retries are needed because another client may change the server between our read and write. */
  private static final int TRIES_MAX = 10;

  /** Compare-and-set, so that concurrent changes are not lost. */
  static Changed change(
      Servers servers, String name, Map<String, String> given, List<String> removed)
      throws IOException, InterruptedException, RefusedException {
    for (int tries = 1; ; tries++) {
      Reply.CatalogRecords records =
          servers.ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
      ServerRecord before = records.server(name).orElseThrow(() -> unknown(records, name));
      Map<String, String> labels = new TreeMap<>(before.labels());
      labels.putAll(given);
      labels.keySet().removeAll(removed);
      ServerRecord after = before.withLabels(labels);
      Changed changed = new Changed(name, after.labels(), before.labels());
      if (after.equals(before)) return changed;
      Reply reply =
          servers.call(Servers.CATALOG, new WriteServer(after, records.serverVersions().get(name)));
      boolean conflict =
          reply instanceof Reply.Refused refused
              && refused.refusal().code() == RefusalCode.VERSION_CONFLICT;
      if (conflict && tries < TRIES_MAX) continue;
      if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
      return changed;
    }
  }

  private static RefusedException unknown(Reply.CatalogRecords records, String name) {
    return new RefusedException(
        Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no server '%s'".formatted(name))
            .found(
                records.servers().stream()
                    .map(ServerRecord::name)
                    .sorted()
                    .collect(Collectors.joining(", ")))
            .next("to see all servers: backstay server list"));
  }

  /** Stores a server's new address. */
  public void readdress(ServerRecord moved)
      throws RefusedException, IOException, InterruptedException {
    long version = records().serverVersions().getOrDefault(moved.name(), 0L);
    servers.tell(Servers.CATALOG, new Command.WriteServer(moved, version));
  }

  /** Switches the group to the newest protocol. From then on, older servers are rejected. */
  public void finishUpgrade() throws RefusedException, IOException, InterruptedException {
    Reply.CatalogRecords records = records();
    ServerRecord first = records.membership().first().orElseThrow();
    long version = records.serverVersions().getOrDefault(first.name(), 0L);
    servers.tell(
        Servers.CATALOG,
        new Command.WriteServer(first.withProtocol(Protocol.VERSION_MAX), version));
  }

  private Reply.CatalogRecords records()
      throws RefusedException, IOException, InterruptedException {
    return servers.ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
  }

  /** For each volume that depends on the server, the first step that a drain would take. */
  public List<DrainPreview> previewDrain(DrainWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    return DrainPreview.of(servers, connection.time(), input);
  }

  /** The volumes and exports of these servers that NBD clients are using. */
  public UsedDisks usedDisks(Collection<ServerRecord> where, UsedDisks.Outage outage)
      throws InterruptedException {
    return UsedDisks.at(servers, where, outage);
  }

  /**
   * @throws RefusedException if the server has an open export, or has clients on a volume that the
   *     catalog does not list
   */
  public void requireUnused(String server)
      throws RefusedException, IOException, InterruptedException {
    UsedServer.requireUnused(servers, server);
  }

  /**
   * Removes a host and all its servers from the catalog.
   *
   * @throws RefusedException if a volume or a schedule needs one of these servers
   */
  public void removeHost(String host) throws RefusedException, IOException, InterruptedException {
    servers.tell(Servers.CATALOG, new Command.RemoveHost(host));
  }

  /**
   * Reconnects a server whose history has diverged from the catalog's. The server's data is
   * quarantined, not deleted.
   *
   * @throws RefusedException {@code wrong-state} if the server has not diverged
   */
  public Rejoined rejoin(String server) throws RefusedException, IOException, InterruptedException {
    CatalogFacts facts =
        servers
            .ask(server, new Command.Describe(), Reply.ServerFacts.class)
            .catalog()
            .filter(known -> known.other().isPresent())
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(
                            RefusalCode.WRONG_STATE, server + " has not diverged from the catalog")
                        .attempted("let %s rejoin the group".formatted(server))
                        .next("backstay doctor")));
    String history = facts.other().orElseThrow().history().id();
    servers.tell(server, new Command.Rejoin(history));
    return new Rejoined(server, facts.known().history().id(), history);
  }

  /** Sends the new operator list to all servers. Returns the reason for each unreachable server. */
  public Map<String, String> announceOperators(Signed operators)
      throws RefusedException, IOException, InterruptedException {
    Map<String, String> missing = new TreeMap<>();
    for (ServerRecord server : all()) {
      try {
        servers.tell(server.name(), new Command.ChangeOperators(operators));
      } catch (IOException e) {
        missing.put(server.name(), String.valueOf(e.getMessage()));
      } catch (RefusedException e) {
        // A compromised gateway must not keep the list from the remaining servers (rule W15).
        if (server.role() != Role.GATEWAY) throw e;
        missing.put(server.name(), e.refusal().message());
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
  public Partial<List<GivenCommand>> commandsElsewhere(String host, int last)
      throws IOException, InterruptedException {
    List<GivenCommand> commands = new ArrayList<>();
    Map<String, String> missing = new TreeMap<>();
    Set<String> done = new HashSet<>(Set.of(host));
    // Installed from the package, only storage servers and archives can read all logs of their
    // host.
    List<Role> preferred = List.of(Role.WORKER, Role.STORAGE, Role.ARCHIVE);
    List<ServerRecord> all = all();
    for (ServerRecord server :
        all.stream()
            .filter(one -> one.speaksForHost(all))
            .sorted(Comparator.comparing(one -> -preferred.indexOf(one.role())))
            .toList()) {
      if (done.contains(server.node())) continue;
      try {
        commands.addAll(
            servers
                .ask(server.name(), new Command.ListGivenCommands(last), Reply.GivenCommands.class)
                .commands());
        done.add(server.node());
        missing.remove(server.node());
      } catch (IOException | RefusedException e) {
        missing.put(server.node(), String.valueOf(e.getMessage()));
      }
    }
    return new Partial<>(commands, missing);
  }

  /**
   * Logs a command that was run on a host without servers. Archives are tried first, because in a
   * Debian package installation the catalog cannot write to its host's command log.
   */
  public void log(GivenCommand command) throws RefusedException, IOException, InterruptedException {
    if (logOnNodes(command)) return;
    for (ServerRecord archive : servers.catalog().servers(Role.ARCHIVE)) {
      try {
        servers.tell(archive.name(), new Command.AddGivenCommand(command));
        return;
      } catch (UnreachableException e) {
        // Try the next server.
      }
    }
    servers.tell(connection.catalogName(), new Command.AddGivenCommand(command));
  }

  /**
   * If the catalog has several nodes, logs a command on each of their hosts, so that the loss of
   * one hides nothing (rule C14). Each such host has a worker, which keeps a log of its own.
   *
   * @return whether any other host has logged it
   */
  public boolean logOnNodes(GivenCommand command) throws IOException, InterruptedException {
    Membership group = servers.catalog().membership();
    if (!group.isReplicated()) return false;
    AtomicBoolean isLogged = new AtomicBoolean();
    List<Runnable> calls = new ArrayList<>();
    for (ServerRecord node : group.nodes())
      group.servers().stream()
          .filter(one ->
              one.role() == Role.WORKER
                  && one.node().equals(node.node())
                  && !one.node().equals(command.host()))
          .findFirst()
          .ifPresent(worker ->
              calls.add(() -> {
                if (logs(worker, command)) isLogged.set(true);
              }));
    connection.time().forkAll("log the command", calls).await(LOG_MAX);
    return isLogged.get();
  }

  private boolean logs(ServerRecord worker, GivenCommand command) {
    try {
      return servers.call(worker.name(), new Command.AddGivenCommand(command))
          instanceof Reply.Done;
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
  public record Changed(String server, Map<String, String> labels, Map<String, String> before) {}

  /**
   * @param left the server's previous history
   * @param history the server's current history
   */
  public record Rejoined(String server, String left, String history) {}
}
