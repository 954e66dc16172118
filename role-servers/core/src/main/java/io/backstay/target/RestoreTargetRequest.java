package io.backstay.target;

import io.backstay.model.SignedContent;
import io.backstay.model.Work.OverwriteMode;
import io.backstay.wire.Command;
import java.util.Optional;

/**
 * The image to restore, the target path, and the permission to write there.
 *
 * @param grant a {@link io.backstay.model.Grant} to overwrite data, otherwise a {@link
 *     io.backstay.model.PathPermission}
 */
public record RestoreTargetRequest(
    String operation,
    String volume,
    long gid,
    long sizeBytes,
    String path,
    OverwriteMode overwrite,
    Optional<SignedContent> grant) {
  /** A dry-run order, used to find problems that would remain with --overwrite. */
  static RestoreTargetRequest forDryRun(Command.ExamineRestoreTarget target) {
    return new RestoreTargetRequest(
        "",
        target.volume(),
        target.gid(),
        target.sizeBytes(),
        target.path(),
        OverwriteMode.OVERWRITE,
        Optional.empty());
  }

  /** A description such as "restore vol0 gid 7 to /srv/x.img". */
  String description() {
    return "restore %s gid %d to %s".formatted(volume, gid, path);
  }
}
