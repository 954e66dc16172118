package io.backstay.wire;

import io.backstay.model.Names;
import io.backstay.model.Role;
import java.util.Objects;

/** Name, group and role of the other end of a channel, from its certificate (rule K5). */
public record Peer(String group, String name, Role role) {
  /**
   * The name in the certificate of the group's Temporal server. Its web UI is an operator there,
   * but nowhere else, because it does not run as root (rule N11).
   */
  public static final String TEMPORAL = "temporal";

  public Peer {
    Names.require("group", group);
    Names.require("server", name);
    Objects.requireNonNull(role, "role");
  }
}
