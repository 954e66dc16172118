package io.backstay.client.status;

import io.backstay.client.connection.ClientConnection;
import io.backstay.model.BackstayException;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** The catalog's nodes. Works without a leader, as long as some copy of the catalog names them. */
public final class CatalogStatusClient {
  private final ClientConnection connection;

  public CatalogStatusClient(ClientConnection connection) {
    this.connection = connection;
  }

  /** Asks all nodes in parallel, and waits at most a few seconds. */
  public CatalogStatus status() throws IOException, InterruptedException {
    Membership group = connection.serverRpc().fetchCatalog().membership();
    return CatalogStatus.of(group, describeNodes(group));
  }

  /** The facts of the nodes that answer, by name. */
  public Map<String, CatalogNodeInfo> describeNodes(Membership group) throws InterruptedException {
    Map<String, CatalogNodeInfo> info = new ConcurrentHashMap<>();
    List<Runnable> queries =
        group.catalogNodes().stream()
            .<Runnable>map(node ->
                () ->
                    describeNode(connection.serverRpc(), node.name())
                        .ifPresent(own -> info.put(node.name(), own)))
            .toList();
    connection
        .env()
        .startVirtualThreads("ask the nodes", queries)
        .await(StatusCollector.REPLY_TIMEOUT);
    return Map.copyOf(info);
  }

  /** Empty if the node does not answer. */
  static Optional<CatalogNodeInfo> describeNode(ServerRpc servers, String node) {
    try {
      return servers.call(node, new Command.DescribeCatalogNode(true))
                  instanceof CatalogNodeInfo info
              && info.name().equals(node)
          ? Optional.of(info)
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  /** The signed records of the leader. */
  public Reply.CatalogRecords fetchSignedRecords()
      throws BackstayException, IOException, InterruptedException {
    connection.serverRpc().fetchCatalog(); // The copy names the nodes.
    return connection
        .serverRpc()
        .query(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
  }
}
