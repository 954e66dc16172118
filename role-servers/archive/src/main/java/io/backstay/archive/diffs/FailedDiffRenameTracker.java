package io.backstay.archive.diffs;

import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Diffs that this process wrote but failed to rename to their final names. Only their files may be
 * overwritten; any other file with a conflicting name may belong to an operator.
 *
 * <p>Not thread-safe.
 */
final class FailedDiffRenameTracker {
  private final Directory directory;

  /** Sidecars whose wdiff was not durably renamed to its final name, keyed by gids. */
  private final Map<String, String> sidecars = new HashMap<>();

  FailedDiffRenameTracker(Directory directory) {
    this.directory = directory;
  }

  /**
   * @throws FileAlreadyExistsException if one of the diff's names is taken by a file that this
   *     process did not create
   */
  void begin(StoredDiff storedDiff) throws IOException {
    String gids = storedDiff.diff().formatGids();
    if (!sidecars.containsKey(gids)) {
      for (String name : List.of(storedDiff.sidecarName(), storedDiff.diff().fileName()))
        if (directory.exists(name)) throw new FileAlreadyExistsException(name);
    }
    String leftOver = sidecars.put(gids, storedDiff.sidecarName());
    if (leftOver != null && !leftOver.equals(storedDiff.sidecarName())) directory.delete(leftOver);
  }

  /** Called once the diff's final name is durable. */
  void complete(StoredDiff storedDiff) {
    sidecars.remove(storedDiff.diff().formatGids());
  }
}
