package io.backstay.client.connection;

import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.util.Optional;

/** Finds the catalog's record of the volume that a command names. */
public final class VolumeRecords {
  private VolumeRecords() {}

  /**
   * @throws RefusedException {@code unknown-volume}, or {@code unreachable} if the volume is not
   *     cached locally and the catalog is unreachable
   */
  public static ProtectionRecord find(Servers servers, String volume)
      throws RefusedException, IOException, InterruptedException {
    if (Names.isSetAside(volume)) {
      Optional<ProtectionRecord> aside = Recoverable.record(servers, volume);
      if (aside.isPresent()) return aside.get();
    }
    CatalogView view = servers.catalog();
    ProtectionRecord record = view.volumes().get(Names.volumeOf(volume));
    if (record == null) throw unknown(view, volume);
    return record.named(volume);
  }

  /** The refusal for a volume that is not in this copy of the catalog. */
  public static RefusedException unknown(CatalogView view, String volume) {
    return new RefusedException(
        view.absent(
            Refusal.of(RefusalCode.UNKNOWN_VOLUME, "there is no volume '%s'".formatted(volume))
                .next("to see all volumes: backstay volume list")));
  }
}
