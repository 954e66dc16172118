package io.backstay.platform;

import java.io.IOException;
import java.util.Collection;
import java.util.Optional;

/**
 * The file systems that serve as the disks of a pool, named by their mount points. A pool keeps its
 * files in one directory on each of them. Any call may hang if a disk does.
 */
public interface PoolMounts {
  /**
   * Opens the pool's directory on a disk. Creates and changes nothing. Once the disk has been
   * unmounted, the result never writes to the bare mount point.
   *
   * @return empty if a file system is mounted there but has no such directory
   * @throws UnusablePathException if no file system is mounted there
   */
  Optional<Directory> openPoolDirectory(String path) throws IOException;

  /**
   * Checks that a disk can join a pool. Changes nothing. An empty pool directory counts as blank.
   *
   * @param others the mount points of the pool's other disks; unmounted ones are ignored
   * @throws UnusablePathException if it is not mounted, not writable or not blank, or shares a
   *     device with one of the others
   */
  void requireBlank(String path, Collection<String> others) throws IOException;

  /** Durably creates the pool's directory on a disk that has passed {@link #requireBlank}. */
  Directory createPoolDirectory(String path) throws IOException;

  /**
   * The problem that the disk's SMART data shows. Empty if it shows none.
   *
   * @throws IOException if there is no such data, or it cannot be read
   */
  Optional<String> readSmartWarning(String path) throws IOException;
}
