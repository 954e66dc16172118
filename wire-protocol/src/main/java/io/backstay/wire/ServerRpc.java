package io.backstay.wire;

import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Sends commands to the group's servers by name, for workflows and the command line. The
 * implementation in {@code role-servers} uses the network; tests use an in-memory one.
 */
public interface ServerRpc {

  /** The name under which {@link #call} reaches the catalog's leader, on whichever node. */
  String CATALOG = "the catalog";

  /**
   * Sends one command and returns its reply. A refusal is a reply, too.
   *
   * @param server name as in the catalog, or {@link #CATALOG}
   * @throws UnreachableException if the server cannot be reached, or the connection is lost before
   *     the reply. In the second case, the command may or may not have been executed
   */
  Reply call(String server, Command command) throws IOException, InterruptedException;

  /**
   * Opens a separate connection for a transfer. The caller must close it.
   *
   * @throws UnreachableException if the server cannot be reached
   */
  default Channel openChannel(String server)
      throws BackstayException, IOException, InterruptedException {
    throw new UnreachableException(
        "transfers from %s are not supported here".formatted(server), null);
  }

  /** The newest records: from the catalog or, failing that, the last durable copy. */
  CatalogView fetchCatalog() throws IOException, InterruptedException;

  /**
   * Sends one command and returns its reply, which must have the expected type.
   *
   * @throws BackstayException if the server refuses the command
   * @throws UnreachableException see {@link #call}
   */
  default <T extends Reply> T query(String server, Command command, Class<T> expected)
      throws BackstayException, IOException, InterruptedException {
    Reply reply = call(server, command);
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    if (expected.isInstance(reply)) return expected.cast(reply);
    throw new IOException("%s answered %s".formatted(server, reply.description()));
  }

  /**
   * Asks several servers in parallel. Omits those that refuse, fail or do not reply in time.
   *
   * @return the replies, by server
   */
  default <T extends Reply> Map<String, T> queryAllSkippingFailures(
      Collection<String> servers, Command command, Class<T> expected, Env env, Duration timeout)
      throws InterruptedException {
    Map<String, T> replies = new ConcurrentHashMap<>();
    List<Runnable> queries = new ArrayList<>();
    for (String server : servers)
      queries.add(() -> {
        try {
          replies.put(server, query(server, command, expected));
        } catch (BackstayException | IOException e) {
          // The caller sees that this server is missing.
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      });
    env.startVirtualThreads("ask", queries).await(timeout);
    return new TreeMap<>(replies);
  }

  /** Like {@link #query}, for a command whose reply does not matter. */
  default void callExpectingSuccess(String server, Command command)
      throws BackstayException, IOException, InterruptedException {
    query(server, command, Reply.class);
  }
}
