package io.backstay.nbd;

import io.backstay.net.TlsContexts;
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
    Exports exports,
    Predicate<String> shown,
    Optional<Tls> tls,
    boolean tlsRequired) {
  /**
   * TLS with the group's certificates, which determine a client's permissions.
   *
   * @param operators tests whether a key belongs to a current operator (rule N4)
   */
  record Tls(TlsContexts contexts, String group, Predicate<String> operators) {}

  ListenerSettings {
    if (tlsRequired && tls.isEmpty()) {
      throw new IllegalArgumentException("TLS is required, but no certificates are configured");
    }
  }

  boolean refusesPlain(Client client) {
    return tlsRequired && client.subject().isEmpty();
  }

  /** The exports that this client may use (rule K5). All others appear not to exist. */
  Predicate<Export> shownTo(Client client) {
    return export ->
        shown.test(export.name())
            && client
                .subject()
                .map(subject -> subject.mayUse(export.name(), export.born()))
                .orElse(true);
  }

  /** Whether the export exists but is hidden from this client. */
  boolean hides(Client client, String export) {
    return exports
        .find(export, found -> shown.test(found.name()))
        .filter(found -> !shownTo(client).test(found.export()))
        .isPresent();
  }
}
