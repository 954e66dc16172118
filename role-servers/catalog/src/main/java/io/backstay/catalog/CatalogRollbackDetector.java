package io.backstay.catalog;

import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Peer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Detects that the catalog's files were rolled back to an older copy. The symptom is a server that
 * reports a state of this history that is newer than the catalog's. To avoid reissuing epochs and
 * versions, the catalog then makes no changes until an operator decides what to do. Servers in
 * other histories are ignored.
 */
final class CatalogRollbackDetector {
  /** The state of each server's copy. Servers report it every few seconds. */
  private final Map<String, CatalogVersion> peerMarks = new ConcurrentHashMap<>();

  void recordPeerVersion(Peer peer, CatalogVersion mark) {
    switch (peer.role()) {
      case STORAGE, PROXY, ARCHIVE -> peerMarks.put(peer.name(), mark);
      // Ignored: an operator may never reconnect, so a stale report could remain forever.
      case CATALOG, WORKER, GATEWAY, OPERATOR, CLIENT -> {}
    }
  }

  /** The reason to refuse all changes; empty if no server knows a later state. */
  Optional<ErrorInfo> rollbackError(CatalogState state) {
    CatalogVersion own = state.catalogVersion();
    for (Map.Entry<String, CatalogVersion> server : peerMarks.entrySet()) {
      CatalogVersion mark = server.getValue();
      boolean isLater =
          mark.history().id().equals(own.history().id()) && mark.revision() > own.revision();
      if (isLater)
        return Optional.of(
            ErrorInfo.of(ErrorCode.HISTORY_DIVERGED, "the catalog was replaced by an older copy")
                .attempted("modify the catalog")
                .found(
                    "the catalog is at %s, but %s has already seen %s"
                        .formatted(own, server.getKey(), mark))
                .next(
                    state.membership().isCatalogReplicated()
                        ? "start the catalog from the newest copy: backstay catalog recover"
                        : "mount the correct catalog disk, or start the catalog from the newest copy: backstay up --replace "
                            + state
                                .membership()
                                .catalogNodeOnFirstHost()
                                .map(ServerRecord::name)
                                .orElse("CATALOG")));
    }
    return Optional.empty();
  }
}
