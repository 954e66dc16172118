package io.backstay.wire;

import java.util.Objects;

/**
 * The directory of a dqlite node on a host of the group.
 *
 * @param server storage server on that host
 * @param host that server's host name or address, which is probably also the node's
 * @param address the node's address in its cluster; null to derive it from the files or the host
 */
public record DqliteNodeLocation(String server, String host, String path, String address) {
  public DqliteNodeLocation {
    Objects.requireNonNull(server, "server");
    Objects.requireNonNull(host, "host");
    Objects.requireNonNull(path, "path");
  }
}
