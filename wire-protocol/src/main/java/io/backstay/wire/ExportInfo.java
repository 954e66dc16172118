package io.backstay.wire;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A point that is served over NBD.
 *
 * @param error why the point is not being served, if it is not
 * @param clients connected NBD clients, in human-readable form
 */
public record ExportInfo(
    String name,
    String volume,
    long gid,
    boolean writable,
    Optional<String> nbdUri,
    Instant since,
    Optional<String> error,
    List<String> clients) {
  public ExportInfo {
    clients = List.copyOf(clients);
  }
}
