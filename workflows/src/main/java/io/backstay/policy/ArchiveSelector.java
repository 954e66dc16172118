package io.backstay.policy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import java.util.Optional;

/** Chooses which of a volume's archives an operation uses. */
public final class ArchiveSelector {
  private ArchiveSelector() {}

  /**
   * @param named one of the volume's archives; empty for its primary archive
   * @throws BackstayException {@code bad-input} or {@code unknown-server}
   */
  public static ServerRecord select(CatalogView view, VolumeRecord record, Optional<String> named)
      throws BackstayException {
    String name = named.orElse(record.primary());
    ServerRecord archive;
    try {
      archive = new ServerResolver(view).byName(name, Role.ARCHIVE);
    } catch (BackstayException e) {
      if (named.isEmpty() || e.error().code() != ErrorCode.UNKNOWN_SERVER) throw e;
      throw new BackstayException(
          e.error()
              .next(
                  "%s; if it is a bucket, first fetch the point: backstay replicate %s --archive %s --to %s --gid GID"
                      .formatted(e.error().next(), record.volume(), name, record.primary())));
    }
    if (record.allArchives().contains(name)) return archive;
    throw ErrorCode.BAD_INPUT
        .exception("%s is not an archive for %s".formatted(name, record.volume()))
        .found("the volume's archives: " + String.join(", ", record.allArchives()));
  }

  /**
   * @throws BackstayException {@code needs-log}
   */
  public static void requireLoggedVolume(VolumeRecord record, String attempted)
      throws BackstayException {
    if (record.kind() == VolumeKind.LOGGED) return;
    throw ErrorCode.NEEDS_LOG
        .exception("a plain volume has no log")
        .attempted("%s %s".formatted(attempted, record.volume()))
        .next("to create a restore point, run a full backup");
  }
}
