package io.backstay.server;

import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Channel;
import io.backstay.wire.UnreachableException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The possible addresses of the group's catalog (rule N2). The configured address is used first. If
 * the catalog's host is lost, another host in the group takes over on the same port. If the host's
 * address changes, the catalog connects from the new address (rule N6). The server that answers
 * must present the catalog's certificate and a state that descends from our copy.
 */
final class CatalogAddresses {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogAddresses.class);

  private final GroupDialer dialer;
  private volatile String current;

  /** The host from which the catalog last connected. */
  private volatile Optional<String> caller = Optional.empty();

  CatalogAddresses(String configured, GroupDialer dialer) {
    this.current = configured;
    this.dialer = dialer;
  }

  String current() {
    return current;
  }

  void calledFrom(String host) {
    caller = Optional.of(host);
  }

  /**
   * @param servers the known servers of the group
   * @throws UnreachableException naming the current address, if no alternative is available
   */
  Channel open(List<ServerRecord> servers)
      throws RefusedException, UnreachableException, InterruptedException {
    try {
      return dialer.openCatalog(current);
    } catch (UnreachableException unreachable) {
      for (String other : others(servers)) {
        try {
          Channel channel = dialer.openCatalog(other);
          LOG.warn("the catalog is now at {} instead of {}", other, current);
          current = other;
          return channel;
        } catch (UnreachableException e) {
          LOG.debug("no catalog at {}: {}", other, e.getMessage());
        }
      }
      throw unreachable;
    }
  }

  /** Alternative addresses: the same port on the catalog's last host and on all other hosts. */
  private List<String> others(List<ServerRecord> servers) {
    String host = ServerRecord.hostOf(current);
    String port = current.substring(current.lastIndexOf(':'));
    return Stream.concat(
            caller.stream(),
            servers.stream()
                .map(server -> server.address().substring(0, server.address().lastIndexOf(':'))))
        .distinct()
        .filter(other -> !ServerRecord.hostOf(other).equals(host))
        .map(other -> other + port)
        .toList();
  }
}
