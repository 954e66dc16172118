package io.backstay.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Reaches the group's servers over any network, using the names and addresses in the catalog. A
 * call to an unreachable server fails at once (rule K4); the caller decides whether to retry.
 */
public final class RemoteServers implements Servers, AutoCloseable {
  /**
   * Reply timeout, long enough for the slowest request, which hashes 512 MiB. The network layer
   * detects a dead server sooner.
   */
  private static final Duration REPLY_LIMIT = Duration.ofMinutes(2);

  private final GroupDialer dialer;
  private final LinePool lines;
  private final KnownCatalog catalog;

  /**
   * @param catalogAddress host:port
   * @param records verifies the catalog's signatures
   * @param directory holds the copy of the catalog
   * @throws IOException if the directory cannot be read
   */
  public RemoteServers(
      String group,
      String catalogAddress,
      GroupDialer dialer,
      RecordCheck records,
      Directory directory,
      Time time)
      throws IOException {
    this.dialer = dialer;
    this.lines = new LinePool(time);
    this.catalog = new KnownCatalog(group, catalogAddress, dialer, lines, records, directory, time);
  }

  @Override
  public Reply call(String server, Command command)
      throws UnreachableException, InterruptedException {
    try {
      if (server.equals(CATALOG) || command instanceof Command.ForCatalog) {
        Reply reply = catalog.ask(command, REPLY_LIMIT);
        return LinePool.isLast(reply) && historyChanges()
            ? catalog.ask(command, REPLY_LIMIT)
            : reply;
      }
      String address = addressOf(server);
      try {
        Reply reply = ask(server, address, command);
        return LinePool.isLast(reply) && historyChanges() ? ask(server, address, command) : reply;
      } catch (UnreachableException e) {
        Optional<String> moved = newAddressOf(server, address);
        if (moved.isEmpty()) throw e;
        return ask(server, moved.get(), command);
      }
    } catch (RefusedException e) {
      return new Reply.Refused(e.refusal());
    }
  }

  @Override
  public Channel open(String server)
      throws RefusedException, UnreachableException, InterruptedException {
    return dialer.open(server, addressOf(server));
  }

  /** Whether the catalog has started a new history that this side did not know about (rule J3). */
  private boolean historyChanges() throws UnreachableException, InterruptedException {
    Optional<String> before = history();
    catalog.read();
    return !history().equals(before);
  }

  /** The group's history according to the newest copy of the catalog. */
  public Optional<String> history() {
    return catalog.newest().map(view -> view.mark().history().id());
  }

  /** Who does what, according to the newest known records. Makes no remote call. */
  public Membership membership() {
    return catalog.membership();
  }

  /** The newest known records. Makes no remote call. */
  Optional<CatalogView> known() {
    return catalog.newest();
  }

  /**
   * Sets where to look for a newer copy when the catalog does not respond. The command line updates
   * its copy only when a command runs, whereas servers refresh theirs continuously.
   */
  public void fallBackOn(Supplier<Optional<CatalogCopy>> copies) {
    catalog.fallBackOn(copies);
  }

  /** The catalog's last known address. */
  public String catalogAddress() {
    return catalog.address();
  }

  void catalogCalledFrom(String host) {
    catalog.calledFrom(host);
  }

  /** What is known locally about the catalog. Makes no remote call. */
  public Optional<CatalogFacts> facts() {
    return catalog.facts();
  }

  /**
   * Adopts the catalog's state even though it does not descend from the local copy.
   *
   * @param history the history that the catalog must be in
   * @param leave called before the copy is replaced
   */
  public void follow(String history, Leaving leave)
      throws RefusedException, IOException, InterruptedException {
    catalog.follow(history, leave);
  }

  /** The steps required before a server switches to another history. */
  public interface Leaving {
    void to(CatalogView view) throws RefusedException, IOException, InterruptedException;
  }

  /** Sends a command to a server at its known address, without consulting the catalog. */
  Reply ask(ServerRecord server, Command command)
      throws RefusedException, UnreachableException, InterruptedException {
    return ask(server.name(), server.address(), command);
  }

  /** Like {@link #call}, with a shorter timeout, and without consulting the catalog. */
  public Reply ask(ServerRecord server, Command command, Duration limit)
      throws RefusedException, UnreachableException, InterruptedException {
    return lines.ask(
        server.name() + " at " + server.address(),
        () -> dialer.open(server.name(), server.address()),
        command,
        limit);
  }

  private Reply ask(String server, String address, Command command)
      throws RefusedException, UnreachableException, InterruptedException {
    return lines.ask(
        server + " at " + address, () -> dialer.open(server, address), command, REPLY_LIMIT);
  }

  private String addressOf(String server)
      throws RefusedException, UnreachableException, InterruptedException {
    Optional<String> known = catalog.newest().flatMap(view -> addressIn(view, server));
    if (known.isPresent()) return known.get();
    CatalogView view = catalog.read();
    Optional<String> found = addressIn(view, server);
    if (found.isPresent()) return found.get();
    if (catalog.isUnreachable()) {
      throw new UnreachableException(
          "the catalog at %s cannot be reached, and its copy from %s does not contain %s"
              .formatted(catalog.address(), view.confirmed(), server),
          null);
    }
    throw new RefusedException(
        Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no server named " + server)
            .found("the catalog lists " + view.servers().stream().map(ServerRecord::name).toList())
            .next("to list the servers: backstay status"));
  }

  private Optional<String> addressIn(CatalogView view, String server) {
    // A single node is where it last answered, even if it has another address in its record, or no
    // record yet.
    List<String> nodes = view.membership().nodes().stream().map(ServerRecord::name).toList();
    boolean isOnlyNode =
        nodes.isEmpty()
            ? catalog.name().equals(Optional.of(server))
            : nodes.equals(List.of(server));
    return isOnlyNode
        ? Optional.of(catalog.address())
        : view.server(server).map(ServerRecord::address);
  }

  private Optional<String> newAddressOf(String server, String address) throws InterruptedException {
    if (membership().nodes().stream().anyMatch(node -> node.name().equals(server)))
      return Optional.empty();
    try {
      return addressIn(catalog.read(), server).filter(found -> !found.equals(address));
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  @Override
  public CatalogView catalog() throws UnreachableException, InterruptedException {
    return catalog.read();
  }

  /** This server's copy of the catalog, without asking the catalog. */
  public Optional<CatalogCopy> copy() {
    return catalog.copy();
  }

  /** Closes the idle connections. Connections in use are closed after their reply. */
  @Override
  public void close() {
    lines.close();
  }
}
