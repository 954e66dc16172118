package io.backstay.gateway.survey;

import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;

/**
 * Does not wait for servers that were silent in the latest survey, so that a request moves on to
 * another archive at once.
 *
 * @param known the last known records, if the catalog is silent
 */
record ResponsiveServers(Servers servers, Optional<CatalogView> known, Set<String> silent)
    implements Servers {
  @Override
  public Reply call(String server, Command command) throws IOException, InterruptedException {
    if (silent.contains(server))
      throw new UnreachableException(
          "%s did not answer this gateway's latest survey".formatted(server), null);
    return servers.call(server, command);
  }

  @Override
  public CatalogView catalog() throws IOException, InterruptedException {
    return known.isPresent() ? known.get() : servers.catalog();
  }
}
