package io.backstay.nbd;

import io.backstay.net.TlsHandlerFactory;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The exports and TLS settings that a listener offers to its clients.
 *
 * @param address for messages
 * @param tls settings for TLS, if it is offered
 * @param tlsRequired whether clients must use TLS
 */
record ListenerSettings(
    String address,
    NbdExportRegistry exports,
    Predicate<String> visible,
    Optional<Tls> tls,
    boolean tlsRequired) {
  /**
   * TLS with the group's certificates, which determine a client's permissions.
   *
   * @param operators tests whether a key belongs to a current operator
   */
  record Tls(TlsHandlerFactory contexts, String group, Predicate<String> operators) {}

  ListenerSettings {
    if (tlsRequired && tls.isEmpty()) {
      throw new IllegalArgumentException("TLS is required, but no certificates are configured");
    }
  }

  boolean rejectsPlaintext(NbdPeer nbdPeer) {
    return tlsRequired && nbdPeer.subject().isEmpty();
  }

  /** The exports that this client may use. All others appear not to exist. */
  Predicate<Export> visibleTo(NbdPeer nbdPeer) {
    return export ->
        visible.test(export.name())
            && nbdPeer
                .subject()
                .map(subject -> subject.canUseVolume(export.name(), export.createdVersion()))
                .orElse(true);
  }

  /** Whether the export exists but is hidden from this client. */
  boolean isHiddenFrom(NbdPeer nbdPeer, String export) {
    return exports
        .find(export, found -> visible.test(found.name()))
        .filter(found -> !visibleTo(nbdPeer).test(found.export()))
        .isPresent();
  }
}
