package io.backstay.catalog;

import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Function;

/** Keeps the state of the catalog durable: in one node's files, or in the Raft log of several. */
interface CatalogStore {

  /**
   * Makes the decision on the latest state, and replies once all changes that the reply reflects
   * are durable. The function may be called more than once.
   *
   * @throws IOException if the changes could not be made durable; they may still take effect
   */
  Reply decideAndCommit(Function<CatalogState, CatalogCommandEvaluator.Decision> decide)
      throws IOException, InterruptedException;

  /** The newest state that this node has; empty if it has none yet. No reply may depend on it. */
  Optional<CatalogState> newestState();

  long logBytes();

  /** Closes the store. Every change that was acknowledged is already durable. */
  void close();
}
