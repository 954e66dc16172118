package io.backstay.gateway.survey;

import io.backstay.authority.Signer;
import io.backstay.client.connection.ClientConnection;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A connection without Temporal and without an operator key. Unlike a command, it waits only
 * briefly for the catalog before it uses the last known records.
 */
public final class GatewayGroupConnection implements ClientConnection, ServerRpc {
  private static final Duration CATALOG_WAIT = Duration.ofSeconds(2);

  private final String groupId;
  private final String catalogAddress;
  private final ServerRpc serverRpc;
  private final Env env;

  /** The callers that wait for the current read of the catalog; empty if none is in progress. */
  private final List<WakeSignal> waiting = new ArrayList<>();

  private volatile Optional<CatalogView> cachedCatalog = Optional.empty();

  public GatewayGroupConnection(
      String groupId, String catalogAddress, ServerRpc serverRpc, Env env) {
    this.groupId = groupId;
    this.catalogAddress = catalogAddress;
    this.serverRpc = serverRpc;
    this.env = env;
  }

  /** The newest known records. Does not ask the catalog. */
  public Optional<CatalogView> cachedCatalog() {
    return cachedCatalog;
  }

  /** Returns when the catalog or its copy has been read, or after a short time. */
  public void awaitFirstCatalogView() throws InterruptedException {
    refresh();
  }

  @Override
  public CatalogView fetchCatalog() throws UnreachableException, InterruptedException {
    boolean isAnswered = refresh();
    CatalogView view =
        cachedCatalog.orElseThrow(() ->
            new UnreachableException(
                "the catalog at %s has never answered this gateway".formatted(catalogAddress),
                null));
    return isAnswered ? view : view.asCachedCopy();
  }

  private boolean refresh() throws InterruptedException {
    WakeSignal answered = env.newSignal();
    synchronized (waiting) {
      if (waiting.isEmpty()) env.startVirtualThread("read the catalog", this::read);
      waiting.add(answered);
    }
    return answered.await(CATALOG_WAIT);
  }

  private void read() {
    try {
      cachedCatalog = Optional.of(serverRpc.fetchCatalog());
    } catch (IOException e) {
      cachedCatalog = cachedCatalog.map(CatalogView::asCachedCopy);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      synchronized (waiting) {
        waiting.forEach(WakeSignal::signal);
        waiting.clear();
      }
    }
  }

  /** The first host's node, or a stand-in until the catalog has answered once. */
  ServerRecord catalogServer() {
    return cachedCatalog
        .flatMap(view -> view.membership().catalogNodeOnFirstHost())
        .orElseGet(() -> new ServerRecord("catalog", Role.CATALOG, "unknown", catalogAddress, ""));
  }

  @Override
  public Reply call(String server, Command command) throws IOException, InterruptedException {
    return serverRpc.call(server, command);
  }

  @Override
  public Channel openChannel(String server)
      throws BackstayException, IOException, InterruptedException {
    return serverRpc.openChannel(server);
  }

  @Override
  public String groupId() {
    return groupId;
  }

  @Override
  public String firstCatalogNodeName() {
    return catalogServer().name();
  }

  @Override
  public ServerRpc serverRpc() {
    return this;
  }

  @Override
  public TemporalRunClient temporalRunClient() throws UnreachableException {
    throw new UnreachableException("a gateway has no access to Temporal", null);
  }

  @Override
  public Signer signer() throws IOException {
    throw new UnreachableException("a gateway has no operator key", null);
  }

  @Override
  public Env env() {
    return env;
  }
}
