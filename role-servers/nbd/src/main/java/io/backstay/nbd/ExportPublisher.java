package io.backstay.nbd;

import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Makes a storage server's volumes or an archive's exports available to clients. */
public interface ExportPublisher {
  /**
   * Serves the volume until it is closed.
   *
   * @return the URI for NBD clients
   */
  default String open(Export export) throws IOException {
    return open(export, Optional.empty());
  }

  /** Like {@link #open(Export)}, but refuses clients that ask for other content than this. */
  String open(Export export, Optional<ContentId> contentId) throws IOException;

  /**
   * Answers the outstanding requests, disconnects the clients, and stops serving the volume. Does
   * nothing if it is not served.
   */
  void close(String volume);

  /** Human-readable descriptions of the connected clients. */
  List<String> clientDescriptions(String volume);
}
