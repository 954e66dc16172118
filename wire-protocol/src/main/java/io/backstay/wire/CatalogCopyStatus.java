package io.backstay.wire;

import io.backstay.model.CatalogVersion;
import java.util.Objects;
import java.util.Optional;

/**
 * Compares a server's copy of the catalog with the catalog itself.
 *
 * @param known state of the server's copy; on the catalog server, the catalog's own state
 * @param other the catalog's state, if it has diverged from {@code known}. The server then keeps
 *     its copy, and does not communicate with servers that have a different history
 */
public record CatalogCopyStatus(CatalogVersion known, Optional<CatalogVersion> other) {
  public CatalogCopyStatus {
    Objects.requireNonNull(known, "known");
  }
}
