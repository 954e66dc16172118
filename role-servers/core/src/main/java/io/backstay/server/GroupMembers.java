package io.backstay.server;

import io.backstay.authority.PeerUri;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Peer;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The members of the group: the servers in the catalog, each with its key. A certificate from the
 * group's CA does not by itself grant membership, so a removed host is locked out without a
 * revocation list.
 *
 * @param servers from the newest known state of the catalog
 * @param operators tests whether a key belongs to an operator
 */
record GroupMembers(List<ServerRecord> servers, Predicate<String> operators) {
  boolean contains(Peer peer, X509Certificate shown) {
    String key = PeerUri.keyHash(shown);
    if (peer.role() == Role.OPERATOR) return operators.test(key);
    return !isComplete()
        || servers.stream()
            .filter(server -> server.name().equals(peer.name()))
            .anyMatch(server -> server.key().map(key::equals).orElse(true));
  }

  /** The workers' keys. Temporal accepts only these workers. */
  Stream<String> workerKeys() {
    return servers.stream()
        .filter(server -> server.role() == Role.WORKER)
        .flatMap(server -> server.key().stream());
  }

  /** A new group's list is incomplete until the catalog adds its own record, which comes last. */
  boolean isComplete() {
    return servers.stream()
        .anyMatch(server -> server.role() == Role.CATALOG && server.key().isPresent());
  }
}
