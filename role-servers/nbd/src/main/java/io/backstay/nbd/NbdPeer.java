package io.backstay.nbd;

import io.backstay.authority.CertificateSubject;
import java.util.Optional;

/**
 * The client at the other end of an NBD connection.
 *
 * @param name for messages
 * @param local whether the client is on this host: if such a client dies, all its data has already
 *     arrived, and if the host loses power, the client dies too
 * @param subject the subject of the client's certificate; empty without TLS
 */
record NbdPeer(String name, boolean local, Optional<CertificateSubject> subject) {
  /** The block device through which this host uses a volume. */
  static final NbdPeer ATTACHED_DEVICE = new NbdPeer("the attached device", true, Optional.empty());

  NbdPeer withSubject(CertificateSubject authenticated) {
    String who = authenticated.peer().name() + " at " + name;
    return new NbdPeer(who, local, Optional.of(authenticated));
  }
}
