package io.backstay.dqlite;

import java.util.Objects;

/**
 * One node of a cluster.
 *
 * @param id unsigned, never 0
 * @param address host and port used for database replication
 */
public record ClusterMember(long id, String address, NodeRole role) {
  public ClusterMember {
    Objects.requireNonNull(role, "role");
    if (id == 0) throw new IllegalArgumentException("a node has the ID 0, which means 'no node'");
    if (address.isBlank()) throw new IllegalArgumentException("a node has no address");
    if (address.indexOf('/') >= 0 || address.indexOf('\0') >= 0)
      throw new IllegalArgumentException("'%s' is not an address".formatted(address));
  }

  /** The ID as decimal text, as in the YAML files. */
  public String idText() {
    return Long.toUnsignedString(id);
  }
}
