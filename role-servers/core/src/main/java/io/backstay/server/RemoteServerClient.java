package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Reaches the group's servers over any network, using the names and addresses in the catalog. A
 * call to an unreachable server fails at once; the caller decides whether to retry.
 */
public final class RemoteServerClient implements ServerRpc, AutoCloseable {
  /**
   * Reply timeout, long enough for the slowest request, which hashes 512 MiB. The network layer
   * detects a dead server sooner.
   */
  private static final Duration REPLY_TIMEOUT = Duration.ofMinutes(2);

  private final GroupDialer dialer;
  private final ConnectionPool connections;
  private final CatalogCache catalogCache;

  /**
   * @param catalogAddress host:port
   * @param records verifies the catalog's signatures
   * @param directory holds the copy of the catalog
   * @throws IOException if the directory cannot be read
   */
  public RemoteServerClient(
      String group,
      String catalogAddress,
      GroupDialer dialer,
      RecordVerifier records,
      Directory directory,
      Env env)
      throws IOException {
    this.dialer = dialer;
    this.connections = new ConnectionPool(env);
    this.catalogCache =
        new CatalogCache(group, catalogAddress, dialer, connections, records, directory, env);
  }

  @Override
  public Reply call(String server, Command command)
      throws UnreachableException, InterruptedException {
    try {
      if (server.equals(CATALOG) || command instanceof Command.ForCatalogLeader) {
        Reply reply = catalogCache.call(command, REPLY_TIMEOUT);
        return ConnectionPool.isClosingReply(reply) && refreshHistory()
            ? catalogCache.call(command, REPLY_TIMEOUT)
            : reply;
      }
      String address = addressOf(server);
      try {
        Reply reply = callServer(server, address, command);
        return ConnectionPool.isClosingReply(reply) && refreshHistory()
            ? callServer(server, address, command)
            : reply;
      } catch (UnreachableException e) {
        Optional<String> moved = newAddressOf(server, address);
        if (moved.isEmpty()) throw e;
        return callServer(server, moved.get(), command);
      }
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    }
  }

  @Override
  public Channel openChannel(String server)
      throws BackstayException, UnreachableException, InterruptedException {
    return dialer.open(server, addressOf(server));
  }

  /** Whether the catalog has started a new history that this side did not know about. */
  private boolean refreshHistory() throws UnreachableException, InterruptedException {
    Optional<String> before = groupHistoryId();
    catalogCache.read();
    return !groupHistoryId().equals(before);
  }

  /** The group's history according to the newest copy of the catalog. */
  public Optional<String> groupHistoryId() {
    return catalogCache.cachedView().map(view -> view.version().history().id());
  }

  /** Who does what, according to the newest known records. Makes no remote call. */
  public Membership membership() {
    return catalogCache.membership();
  }

  /** The newest known records. Makes no remote call. */
  Optional<CatalogView> cachedCatalog() {
    return catalogCache.cachedView();
  }

  /**
   * Sets where to look for a newer copy when the catalog does not respond. The command line updates
   * its copy only when a command runs, whereas servers refresh theirs continuously.
   */
  public void setCatalogFallback(Supplier<Optional<CatalogCopy>> copies) {
    catalogCache.setFallback(copies);
  }

  /** The catalog's last known address. */
  public String catalogAddress() {
    return catalogCache.address();
  }

  void recordCatalogHost(String host) {
    catalogCache.recordCatalogHost(host);
  }

  /** What is known locally about the catalog. Makes no remote call. */
  public Optional<CatalogCopyStatus> catalogCopyStatus() {
    return catalogCache.catalogInfo();
  }

  /**
   * Adopts the catalog's state even though it does not descend from the local copy.
   *
   * @param history the history that the catalog must be in
   * @param listener called before the copy is replaced
   */
  public void adoptGroupHistory(String history, HistorySwitchListener listener)
      throws BackstayException, IOException, InterruptedException {
    catalogCache.adoptHistory(history, listener);
  }

  /** The steps required before a server switches to another history. */
  public interface HistorySwitchListener {
    void beforeSwitch(CatalogView view) throws BackstayException, IOException, InterruptedException;
  }

  /** Sends a command to a server at its known address, without consulting the catalog. */
  Reply callServer(ServerRecord server, Command command)
      throws BackstayException, UnreachableException, InterruptedException {
    return callServer(server.name(), server.address(), command);
  }

  /** Like {@link #call}, with a shorter timeout, and without consulting the catalog. */
  public Reply callServer(ServerRecord server, Command command, Duration timeout)
      throws BackstayException, UnreachableException, InterruptedException {
    return connections.call(
        server.name() + " at " + server.address(),
        () -> dialer.open(server.name(), server.address()),
        command,
        timeout);
  }

  private Reply callServer(String server, String address, Command command)
      throws BackstayException, UnreachableException, InterruptedException {
    return connections.call(
        server + " at " + address, () -> dialer.open(server, address), command, REPLY_TIMEOUT);
  }

  private String addressOf(String server)
      throws BackstayException, UnreachableException, InterruptedException {
    Optional<String> known = catalogCache.cachedView().flatMap(view -> addressIn(view, server));
    if (known.isPresent()) return known.get();
    CatalogView view = catalogCache.read();
    Optional<String> found = addressIn(view, server);
    if (found.isPresent()) return found.get();
    if (catalogCache.isUnreachable()) {
      throw new UnreachableException(
          "the catalog at %s cannot be reached, and its copy from %s does not contain %s"
              .formatted(catalogCache.address(), view.confirmed(), server),
          null);
    }
    throw ErrorCode.UNKNOWN_SERVER
        .exception("there is no server named " + server)
        .found("the catalog lists " + view.servers().stream().map(ServerRecord::name).toList())
        .next("to list the servers: backstay status");
  }

  private Optional<String> addressIn(CatalogView view, String server) {
    // A single node is where it last answered, even if it has another address in its record, or no
    // record yet.
    List<String> nodes = view.membership().catalogNodes().stream().map(ServerRecord::name).toList();
    boolean isOnlyNode =
        nodes.isEmpty()
            ? catalogCache.singleNodeName().equals(Optional.of(server))
            : nodes.equals(List.of(server));
    return isOnlyNode
        ? Optional.of(catalogCache.address())
        : view.findServer(server).map(ServerRecord::address);
  }

  private Optional<String> newAddressOf(String server, String address) throws InterruptedException {
    if (membership().catalogNodes().stream().anyMatch(node -> node.name().equals(server)))
      return Optional.empty();
    try {
      return addressIn(catalogCache.read(), server).filter(found -> !found.equals(address));
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  @Override
  public CatalogView fetchCatalog() throws UnreachableException, InterruptedException {
    return catalogCache.read();
  }

  /** This server's copy of the catalog, without asking the catalog. */
  public Optional<CatalogCopy> localCatalogCopy() {
    return catalogCache.localCopy();
  }

  /** Closes the idle connections. Connections in use are closed after their reply. */
  @Override
  public void close() {
    connections.close();
  }
}
