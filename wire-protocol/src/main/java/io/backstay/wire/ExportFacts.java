package io.backstay.wire;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A point that is served over NBD.
 *
 * @param trouble why the point is not being served, if it is not
 * @param clients connected NBD clients, in human-readable form
 */
public record ExportFacts(
    String name,
    String volume,
    long gid,
    boolean writable,
    Optional<String> nbdUri,
    Instant since,
    Optional<String> trouble,
    List<String> clients) {
  public ExportFacts {
    clients = List.copyOf(clients);
  }
}
