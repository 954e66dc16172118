package io.backstay.model;

import java.util.Objects;
import java.util.Optional;

/**
 * An operator's signed permission for a storage server to read the points of virtual machines, and
 * to boot them in a rehearsal. It does not expire, so that a schedule can use it. Defining or
 * replacing a VM also needs a {@link Grant}.
 *
 * @param volumes in the format of {@link Names#selectorPattern}
 * @param storage the server that may read; empty for the one that backs up the volume
 */
public record VmBackupReadPermission(String group, String volumes, Optional<String> storage) {
  public VmBackupReadPermission {
    Objects.requireNonNull(group, "group");
    Objects.requireNonNull(volumes, "volumes");
    Objects.requireNonNull(storage, "storage");
  }

  /**
   * @param own the server that backs up the volume
   * @throws BackstayException {@code not-authorised}
   */
  public void requireAllowed(String reader, String volume, String own) throws BackstayException {
    if (storage.orElse(own).equals(reader)
        && Names.selectorPattern(volumes).matcher(volume).matches()) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the permission is for another VM or server")
        .attempted("read %s on %s".formatted(volume, reader))
        .found("a permission for %s on %s".formatted(volumes, storage.orElse(own)))
        .next("use the backstay command, which signs the permission");
  }
}
