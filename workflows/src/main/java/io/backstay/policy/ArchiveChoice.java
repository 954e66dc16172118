package io.backstay.policy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.wire.CatalogView;
import java.util.Optional;

/** Chooses which of a volume's archives an operation uses. */
public final class ArchiveChoice {
  private ArchiveChoice() {}

  /**
   * @param named one of the volume's archives; empty for its primary archive
   * @throws RefusedException {@code bad-input} or {@code unknown-server}
   */
  public static ServerRecord of(CatalogView view, ProtectionRecord record, Optional<String> named)
      throws RefusedException {
    String name = named.orElse(record.primary());
    ServerRecord archive;
    try {
      archive = new GroupServers(view).named(name, Role.ARCHIVE);
    } catch (RefusedException e) {
      if (named.isEmpty() || e.refusal().code() != RefusalCode.UNKNOWN_SERVER) throw e;
      throw new RefusedException(
          e.refusal()
              .next(
                  "%s; if it is a bucket, first fetch the point: backstay replicate %s --archive %s --to %s --gid GID"
                      .formatted(e.refusal().next(), record.volume(), name, record.primary())));
    }
    if (record.copies().contains(name)) return archive;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "%s is not an archive for %s".formatted(name, record.volume()))
            .found("the volume's archives: " + String.join(", ", record.copies())));
  }

  /**
   * @throws RefusedException {@code needs-log}
   */
  public static void requireLog(ProtectionRecord record, String attempted) throws RefusedException {
    if (record.kind() == VolumeKind.LOGGED) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.NEEDS_LOG, "a plain volume has no log")
            .attempted("%s %s".formatted(attempted, record.volume()))
            .next("to create a restore point, run a full backup"));
  }
}
