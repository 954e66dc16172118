package io.backstay.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.wire.Peer;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks that a peer has one of some roles (rule K5). {@link CommandRights} does it for commands.
 */
public final class Authorisation {
  private Authorisation() {}

  /**
   * @throws RefusedException {@code not-authorised} if the peer's certificate has none of these
   *     roles
   */
  public static void require(Peer peer, String what, Role... allowed) throws RefusedException {
    require(peer, what, Set.of(allowed));
  }

  static void require(Peer peer, String what, Set<Role> allowed) throws RefusedException {
    if (allowed.contains(peer.role())) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED,
                "the role %s may not do that".formatted(peer.role().word()))
            .attempted(what)
            .found("certificate of %s, role %s".formatted(peer.name(), peer.role().word()))
            .next(
                allowed.contains(Role.OPERATOR)
                    ? "run the command on the first host of the group, or with an operator's key"
                    : "only these roles may: "
                        + allowed.stream()
                            .map(Role::word)
                            .sorted()
                            .collect(Collectors.joining(", "))));
  }
}
