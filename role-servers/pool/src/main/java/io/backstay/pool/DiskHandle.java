package io.backstay.pool;

import io.backstay.platform.Directory;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.space.SpaceReserve;
import java.io.IOException;

/**
 * A disk while it is mounted and in use. A disk that returns gets a new link, so files that were
 * opened through the old one are opened again.
 *
 * @param directory the pool's directory on the disk; its writes may use the disk's reserve
 */
record DiskHandle(DiskExecutor executor, Directory directory) {
  private static final String SHARDS = "shards";

  /** Call this only in the lane. */
  static DiskHandle open(DiskExecutor executor, Directory directory) throws IOException {
    DiskHandle handle =
        new DiskHandle(
            executor,
            ReserveBackedDirectory.wrap(directory, SpaceReserve.BYTES_MAX).withReserveAccess());
    handle.shardDirectory();
    handle.directory().sync();
    return handle;
  }

  Directory shardDirectory() throws IOException {
    return directory.child(SHARDS);
  }
}
