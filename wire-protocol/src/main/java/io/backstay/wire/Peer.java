package io.backstay.wire;

import io.backstay.model.Names;
import io.backstay.model.Role;
import java.util.Objects;

/** Name, group and role of a channel's remote end, taken from its certificate. */
public record Peer(String group, String name, Role role) {
  /**
   * The name in the certificate of the group's Temporal server. Because Temporal's web UI does not
   * run as root, this name has operator rights only within Temporal.
   */
  public static final String TEMPORAL = "temporal";

  public Peer {
    Names.requireValid("group", group);
    Names.requireValid("server", name);
    Objects.requireNonNull(role, "role");
  }
}
