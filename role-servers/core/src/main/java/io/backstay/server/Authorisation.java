package io.backstay.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.wire.Peer;
import java.util.Set;
import java.util.stream.Collectors;

/** Checks a peer's role (rule K5). For commands, see {@link CommandRights}. */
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
                "the %s role is not allowed to do this".formatted(peer.role().word()))
            .attempted(what)
            .found("certificate of %s, role %s".formatted(peer.name(), peer.role().word()))
            .next(
                allowed.contains(Role.OPERATOR)
                    ? "run the command on the group's first host, or use an operator key"
                    : "allowed roles: "
                        + allowed.stream()
                            .map(Role::word)
                            .sorted()
                            .collect(Collectors.joining(", "))));
  }
}
