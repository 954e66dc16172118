package io.backstay.wire;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.PoolPathSyntax;
import java.util.Optional;

/**
 * Quick commands to an archive that has a pool of disks. All are idempotent. Whatever takes long is
 * a {@link io.backstay.model.PoolWork}.
 */
public sealed interface PoolCommand extends Command.ForPool {
  /** Prepare a blank disk for the pool. Answered by {@link Reply.Done}. */
  record InitDisk(String path) implements PoolCommand {
    public InitDisk {
      path = PoolPathSyntax.normalizeMountPoint(path);
    }
  }

  /**
   * Repair without throttling and without waiting for missing disks, until the queue is empty.
   * Answered at once by {@link Reply.Done}.
   */
  record RepairPool() implements PoolCommand {}

  /**
   * List the next files of a volume. Answered by {@link Reply.PoolFiles}.
   *
   * @param object see {@link PoolPathSyntax#normalizeObject}
   * @param after the last object of the previous reply
   */
  record ListPoolFiles(String object, Optional<String> after) implements PoolCommand {
    public ListPoolFiles {
      object = PoolPathSyntax.normalizeObject(object);
    }
  }

  /** The answer of an archive that keeps its data in a plain directory. */
  static ErrorInfo noPoolError(String archive) {
    return ErrorInfo.of(ErrorCode.UNSUPPORTED, archive + " has no pool of disks")
        .found("it keeps its data in one directory")
        .next(
            "to check its data: backstay verify VOLUME; to move to a pool, add an archive that has one (see 'backstay up --help') and run: backstay server drain "
                + archive);
  }
}
