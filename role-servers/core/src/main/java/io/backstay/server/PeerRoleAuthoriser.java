package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.wire.Peer;
import java.util.Set;
import java.util.stream.Collectors;

/** Checks a peer's role. For commands, see {@link CommandAuthoriser}. */
public final class PeerRoleAuthoriser {
  private PeerRoleAuthoriser() {}

  /**
   * @throws BackstayException {@code not-authorised} if the peer's certificate has none of these
   *     roles
   */
  public static void require(Peer peer, String what, Role... allowed) throws BackstayException {
    require(peer, what, Set.of(allowed));
  }

  static void require(Peer peer, String what, Set<Role> allowed) throws BackstayException {
    if (allowed.contains(peer.role())) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the %s role is not allowed to do this".formatted(peer.role().externalName()))
        .attempted(what)
        .found("certificate of %s, role %s".formatted(peer.name(), peer.role().externalName()))
        .next(
            allowed.contains(Role.OPERATOR)
                ? "run the command on the group's first host, or use an operator key"
                : "allowed roles: "
                    + allowed.stream()
                        .map(Role::externalName)
                        .sorted()
                        .collect(Collectors.joining(", ")));
  }
}
