package io.backstay.nbd;

import io.backstay.authority.Subject;
import java.util.Optional;

/**
 * The client at the other end of an NBD connection.
 *
 * @param name for messages
 * @param near whether the client is on this host: if such a client dies, all its data has already
 *     arrived, and if the host loses power, the client dies too (rules L1, L8)
 * @param subject the subject of the client's certificate; empty without TLS
 */
record Client(String name, boolean near, Optional<Subject> subject) {
  /** The block device through which this host uses a volume. */
  static final Client ATTACHED_DEVICE = new Client("the attached device", true, Optional.empty());

  Client with(Subject authenticated) {
    String who = authenticated.peer().name() + " at " + name;
    return new Client(who, near, Optional.of(authenticated));
  }
}
