package io.backstay.nbd;

import java.io.IOException;
import java.util.List;

/** Makes a storage server's volumes or an archive's exports available to clients. */
public interface VolumeDoor {
  /**
   * Serves the volume until it is closed.
   *
   * @return the URI for NBD clients
   */
  String open(Export export) throws IOException;

  /**
   * Answers the outstanding requests, disconnects the clients, and stops serving the volume. Does
   * nothing if it is not served.
   */
  void close(String volume);

  /** Human-readable descriptions of the connected clients. */
  List<String> clients(String volume);
}
