package io.backstay.gateway.survey;

import io.backstay.authority.Signer;
import io.backstay.client.connection.Connection;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A connection without Temporal and without an operator key. Unlike a command, it waits only
 * briefly for the catalog before it uses the last known records.
 */
public final class GatewayConnection implements Connection, Servers {
  private static final Duration CATALOG_WAIT = Duration.ofSeconds(2);

  private final String group;
  private final String catalogAddress;
  private final Servers servers;
  private final Time time;

  /** The callers that wait for the current read of the catalog; empty if none is in progress. */
  private final List<Gate> waiting = new ArrayList<>();

  private volatile Optional<CatalogView> known = Optional.empty();

  public GatewayConnection(String group, String catalogAddress, Servers servers, Time time) {
    this.group = group;
    this.catalogAddress = catalogAddress;
    this.servers = servers;
    this.time = time;
  }

  /** The newest known records. Does not ask the catalog. */
  public Optional<CatalogView> known() {
    return known;
  }

  /** Returns when the catalog or its copy has been read, or after a short time. */
  public void awaitFirstView() throws InterruptedException {
    refresh();
  }

  @Override
  public CatalogView catalog() throws UnreachableException, InterruptedException {
    boolean isAnswered = refresh();
    CatalogView view =
        known.orElseThrow(() ->
            new UnreachableException(
                "the catalog at %s has never answered this gateway".formatted(catalogAddress),
                null));
    return isAnswered ? view : view.asCopy();
  }

  private boolean refresh() throws InterruptedException {
    Gate answered = time.gate();
    synchronized (waiting) {
      if (waiting.isEmpty()) time.fork("read the catalog", this::read);
      waiting.add(answered);
    }
    return answered.await(CATALOG_WAIT);
  }

  private void read() {
    try {
      known = Optional.of(servers.catalog());
    } catch (IOException e) {
      known = known.map(CatalogView::asCopy);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      synchronized (waiting) {
        waiting.forEach(Gate::open);
        waiting.clear();
      }
    }
  }

  /** The first host's node, or a stand-in until the catalog has answered once. */
  ServerRecord catalogServer() {
    return known
        .flatMap(view -> view.membership().first())
        .orElseGet(() -> new ServerRecord("catalog", Role.CATALOG, "unknown", catalogAddress, ""));
  }

  @Override
  public Reply call(String server, Command command) throws IOException, InterruptedException {
    return servers.call(server, command);
  }

  @Override
  public Channel open(String server) throws RefusedException, IOException, InterruptedException {
    return servers.open(server);
  }

  @Override
  public String group() {
    return group;
  }

  @Override
  public String catalogName() {
    return catalogServer().name();
  }

  @Override
  public Servers servers() {
    return this;
  }

  @Override
  public Runs runs() throws UnreachableException {
    throw new UnreachableException("a gateway has no access to Temporal", null);
  }

  @Override
  public Signer signer() throws IOException {
    throw new UnreachableException("a gateway has no operator key", null);
  }

  @Override
  public Time time() {
    return time;
  }
}
