package io.backstay.client.status;

import io.backstay.client.connection.Connection;
import io.backstay.model.RefusedException;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.NodeFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** The catalog's nodes. Works without a leader, as long as some copy of the catalog names them. */
public record CatalogClient(Connection connection) {

  /** Asks all nodes in parallel, and waits at most a few seconds. */
  public CatalogStatus status() throws IOException, InterruptedException {
    Membership group = connection.servers().catalog().membership();
    return CatalogStatus.of(group, describe(group));
  }

  /** The facts of the nodes that answer, by name. */
  public Map<String, NodeFacts> describe(Membership group) throws InterruptedException {
    Map<String, NodeFacts> facts = new ConcurrentHashMap<>();
    List<Runnable> questions =
        group.nodes().stream()
            .<Runnable>map(node ->
                () ->
                    describe(connection.servers(), node.name())
                        .ifPresent(own -> facts.put(node.name(), own)))
            .toList();
    connection.time().forkAll("ask the nodes", questions).await(Survey.ANSWER_MAX);
    return Map.copyOf(facts);
  }

  /** Empty if the node does not answer. */
  static Optional<NodeFacts> describe(Servers servers, String node) {
    try {
      return servers.call(node, new Command.DescribeNode(true)) instanceof NodeFacts facts
              && facts.name().equals(node)
          ? Optional.of(facts)
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  /** The signed records of the leader. */
  public Reply.CatalogRecords records() throws RefusedException, IOException, InterruptedException {
    connection.servers().catalog(); // The copy names the nodes.
    return connection
        .servers()
        .ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
  }
}
