package io.backstay.catalog;

import io.backstay.model.CatalogMark;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Peer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Detects that the catalog's files were rolled back to an older copy. The symptom is a server that
 * reports a state of this history that is newer than the catalog's. To avoid reissuing epochs and
 * versions, the catalog then makes no changes until an operator decides what to do (rule J5).
 * Servers in other histories are ignored.
 */
final class LaterStates {
  /** The state of each server's copy. Servers report it every few seconds. */
  private final Map<String, CatalogMark> known = new ConcurrentHashMap<>();

  void heard(Peer peer, CatalogMark mark) {
    switch (peer.role()) {
      case STORAGE, PROXY, ARCHIVE -> known.put(peer.name(), mark);
      // Ignored: an operator may never reconnect, so a stale report could remain forever.
      case CATALOG, WORKER, GATEWAY, OPERATOR, CLIENT -> {}
    }
  }

  /** The reason to refuse all changes; empty if no server knows a later state. */
  Optional<Refusal> find(CatalogState state) {
    CatalogMark own = state.mark();
    for (Map.Entry<String, CatalogMark> server : known.entrySet()) {
      CatalogMark mark = server.getValue();
      boolean isLater =
          mark.history().id().equals(own.history().id()) && mark.revision() > own.revision();
      if (isLater)
        return Optional.of(
            Refusal.of(RefusalCode.HISTORY_DIVERGED, "the catalog was replaced by an older copy")
                .attempted("modify the catalog")
                .found(
                    "the catalog is at %s, but %s has already seen %s"
                        .formatted(own, server.getKey(), mark))
                .next(
                    state.membership().isReplicated()
                        ? "start the catalog from the newest copy: backstay catalog recover"
                        : "mount the correct catalog disk, or start the catalog from the newest copy: backstay up --replace "
                            + state
                                .membership()
                                .first()
                                .map(ServerRecord::name)
                                .orElse("CATALOG")));
    }
    return Optional.empty();
  }
}
