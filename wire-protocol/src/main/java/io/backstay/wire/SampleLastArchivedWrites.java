package io.backstay.wire;

import io.backstay.model.Names;

/**
 * Storage to archive: find blocks that were written shortly before the archive's newest point.
 * After losing its log, a storage server uses these blocks to check whether its data is older than
 * the backups. Answered by {@link LastArchivedWrites}.
 */
public record SampleLastArchivedWrites(String volume) implements Command.ForComparison {
  public SampleLastArchivedWrites {
    Names.requireValid("volume", volume);
  }
}
