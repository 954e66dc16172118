package io.backstay.target;

import io.backstay.model.Signed;
import io.backstay.model.Work.Overwrite;
import io.backstay.wire.Command;
import java.util.Optional;

/**
 * The image to restore, the target path, and the permission to write there.
 *
 * @param grant a {@link io.backstay.model.Grant} to overwrite data, otherwise a {@link
 *     io.backstay.model.PathPermission}
 */
public record TargetOrder(
    String operation,
    String volume,
    long gid,
    long sizeBytes,
    String path,
    Overwrite overwrite,
    Optional<Signed> grant) {
  /** A dry-run order, used to find problems that would remain with --overwrite. */
  static TargetOrder toExamine(Command.ExamineTarget target) {
    return new TargetOrder(
        "",
        target.volume(),
        target.gid(),
        target.sizeBytes(),
        target.path(),
        Overwrite.OVERWRITE,
        Optional.empty());
  }

  /** A description such as "restore vol0 gid 7 to /srv/x.img". */
  String words() {
    return "restore %s gid %d to %s".formatted(volume, gid, path);
  }
}
