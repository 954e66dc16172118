package io.backstay.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The servers of the group over any network, by the names and addresses that the catalog gives. If
 * a server cannot be reached, this fails at once (rule K4). The caller decides whether to try
 * again.
 */
public final class RemoteServers implements Servers, AutoCloseable {
  /**
   * For the reply of a running server: the slowest one hashes 512 MiB. A server that is gone is
   * noticed earlier, by the network.
   */
  private static final Duration REPLY_LIMIT = Duration.ofMinutes(2);

  private final GroupDialer dialer;
  private final LinePool lines;
  private final KnownCatalog catalog;

  /**
   * @param catalogAddress host:port
   * @param records checks the signatures of the catalog
   * @param directory for the copy of the catalog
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

  /** Whether the catalog began a new history that this side did not know yet (rule J3). */
  private boolean historyChanges() throws UnreachableException, InterruptedException {
    Optional<String> before = history();
    catalog.read();
    return !history().equals(before);
  }

  /** The history of the group in the newest copy of the catalog. */
  public Optional<String> history() {
    return catalog.newest().map(view -> view.mark().history().id());
  }

  /** All servers in the newest copy of the catalog. */
  List<ServerRecord> knownServers() {
    return catalog.newest().map(CatalogView::servers).orElse(List.of());
  }

  /**
   * Sets where to look for a newer copy when the catalog does not answer. A command's own copy is
   * only as new as the last command, while servers refresh theirs all the time.
   */
  public void fallBackOn(Supplier<Optional<CatalogCopy>> copies) {
    catalog.fallBackOn(copies);
  }

  /** Where the catalog was found last. */
  public String catalogAddress() {
    return catalog.address();
  }

  /** The catalog called from this host (rule N6). */
  void catalogCalledFrom(String host) {
    catalog.calledFrom(host);
  }

  /** The known facts about the catalog, without a request to it. */
  public Optional<CatalogFacts> facts() {
    return catalog.facts();
  }

  /**
   * Follows the catalog, although its state does not continue the copy that is here.
   *
   * @param history the required history of the catalog
   * @param leave called before the copy is replaced
   */
  public void follow(String history, Leaving leave)
      throws RefusedException, IOException, InterruptedException {
    catalog.follow(history, leave);
  }

  /** The necessary steps before a server changes to another history. */
  public interface Leaving {
    void to(CatalogView view) throws RefusedException, IOException, InterruptedException;
  }

  /** Asks a server at its known address, without the catalog. */
  Reply ask(ServerRecord server, Command command)
      throws RefusedException, UnreachableException, InterruptedException {
    return ask(server.name(), server.address(), command);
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
    if (catalog.isAway()) {
      throw new UnreachableException(
          "the catalog at %s cannot be reached, and its copy of %s does not contain %s"
              .formatted(catalog.address(), view.confirmed(), server),
          null);
    }
    throw new RefusedException(
        Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no server " + server)
            .found("the catalog names " + view.servers().stream().map(ServerRecord::name).toList())
            .next("backstay status lists the servers"));
  }

  private Optional<String> addressIn(CatalogView view, String server) {
    // For the catalog, the address of our configuration counts, not the one in its own list.
    if (catalog.name().equals(Optional.of(server))) return Optional.of(catalog.address());
    return view.server(server)
        .map(record -> record.role() == Role.CATALOG ? catalog.address() : record.address());
  }

  private Optional<String> newAddressOf(String server, String address) throws InterruptedException {
    if (address.equals(catalog.address())) return Optional.empty();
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

  /** Closes the idle connections. Connections in use are closed after their reply. */
  @Override
  public void close() {
    lines.close();
  }
}
