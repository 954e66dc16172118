package io.backstay.archive.diffs;

import io.backstay.platform.DamagedDataException;
import java.io.IOException;

/** Thrown when a wdiff's data does not match its checksums, or one of its files is missing. */
public final class DamagedDiffException extends DamagedDataException {
  private static final long serialVersionUID = 1L;

  DamagedDiffException(String message) {
    super(message);
  }

  DamagedDiffException(StoredDiff storedDiff, IOException found) {
    super(
        "the wdiff %s cannot be read: %s"
            .formatted(storedDiff.diff().fileName(), found.getMessage()));
  }

  DamagedDiffException(StoredDiff storedDiff, long position, String found) {
    super(
        "the wdiff %s is damaged at byte %d: %s"
            .formatted(storedDiff.diff().fileName(), position, found));
  }
}
