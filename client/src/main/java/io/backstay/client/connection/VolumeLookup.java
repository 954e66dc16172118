package io.backstay.client.connection;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.TrashEntry;
import java.io.IOException;
import java.util.Optional;

/** Finds the catalog's record of the volume that a command names. */
public final class VolumeLookup {
  private VolumeLookup() {}

  /**
   * @throws BackstayException {@code unknown-volume}, or {@code unreachable} if the volume is not
   *     cached locally and the catalog is unreachable
   */
  public static VolumeRecord require(ServerRpc servers, String volume)
      throws BackstayException, IOException, InterruptedException {
    if (Names.isQuarantined(volume)) {
      Optional<VolumeRecord> trashed = TrashEntry.fetchDeletedVolumeRecord(servers, volume);
      if (trashed.isPresent()) return trashed.get();
    }
    CatalogView view = servers.fetchCatalog();
    VolumeRecord record = view.volumes().get(Names.nameBeforeQuarantine(volume));
    if (record == null) throw unknownVolumeError(view, volume);
    return record.withQuarantineName(volume);
  }

  /** The refusal for a volume that is not in this copy of the catalog. */
  public static BackstayException unknownVolumeError(CatalogView view, String volume) {
    return new BackstayException(
        view.notFoundError(
            ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(volume))
                .next("to see all volumes: backstay volume list")));
  }
}
