package io.backstay.gateway.survey;

import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;

/**
 * Does not wait for servers that were silent in the latest survey, so that a request moves on to
 * another archive at once.
 */
final class FailFastServerRpc implements ServerRpc {
  private final ServerRpc servers;
  private final Optional<CatalogView> cachedCatalog;
  private final Set<String> unreachable;

  /**
   * @param cachedCatalog the last known records, if the catalog is silent
   */
  FailFastServerRpc(
      ServerRpc servers, Optional<CatalogView> cachedCatalog, Set<String> unreachable) {
    this.servers = servers;
    this.cachedCatalog = cachedCatalog;
    this.unreachable = unreachable;
  }

  @Override
  public Reply call(String server, Command command) throws IOException, InterruptedException {
    if (unreachable.contains(server))
      throw new UnreachableException(
          "%s did not answer this gateway's latest survey".formatted(server), null);
    return servers.call(server, command);
  }

  @Override
  public CatalogView fetchCatalog() throws IOException, InterruptedException {
    return cachedCatalog.isPresent() ? cachedCatalog.get() : servers.fetchCatalog();
  }
}
