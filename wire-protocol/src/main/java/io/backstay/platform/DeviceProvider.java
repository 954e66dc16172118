package io.backstay.platform;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Opens files and devices that a user names by absolute path, such as the source of a plain volume
 * or the target of a restore. Backstay's own files are in a {@link Directory}.
 */
public interface DeviceProvider {
  /**
   * Examines the path without changing anything.
   *
   * @throws UnusablePathException if it is neither a file nor a block device
   */
  DeviceInfo examine(String path) throws IOException;

  /**
   * @throws NoSuchFileException if nothing is there
   */
  BlockDevice openReadOnly(String path) throws IOException;

  /**
   * Opens an existing file or block device for reading and writing. Never creates or truncates it.
   *
   * @throws DeviceInUseException if a block device is mounted, part of a volume group or already
   *     opened by this method, or if a file is attached as a loop device
   * @throws NoSuchFileException if nothing is there
   */
  BlockDevice openWritable(String path) throws IOException;

  /**
   * Like {@link #openWritable}, but exclusively. Used for everything that Backstay writes to,
   * except files that it has just created.
   *
   * @param caching whether to use the page cache; if so, the alignment is 1
   * @throws DeviceInUseException also if another process has the file locked or open for writing,
   *     or if this method has already opened it. Other programs can see the lock; QEMU refuses to
   *     open a locked file
   */
  BlockDevice openExclusive(String path, CacheMode caching) throws IOException;

  /**
   * Like {@link #openExclusive(String, CacheMode)}, but only for the file or device that {@link
   * #examine} found.
   *
   * @param identity as reported in {@link DeviceInfo}
   * @throws UnusablePathException if the path now refers to something else
   */
  BlockDevice openExclusive(String path, String identity, CacheMode caching) throws IOException;

  /** Whether reads and writes use the page cache. */
  enum CacheMode {
    CACHED,
    DIRECT
  }

  /**
   * Creates a sparse, zero-filled file of {@code sizeBytes}, and makes its name and size durable.
   * An existing empty file owned by this user is extended instead. Anything else at the path is
   * refused with FileAlreadyExistsException.
   */
  BlockDevice create(String path, long sizeBytes) throws IOException;

  /**
   * Makes a frozen copy of the source, such as a reflink clone in the same directory. Empty if that
   * is not possible. Closing the copy deletes it.
   */
  Optional<BlockDevice> freeze(String path) throws IOException;

  /**
   * Like {@link #freeze(String)}, but also freezes, at the same moment, any paths in {@code
   * together} that belong to the same VM.
   *
   * @param together paths of all sources that are backed up from this host
   * @throws CannotFreezeException if the source needs a point-in-time view but cannot be frozen now
   */
  default Optional<FrozenDisk> freeze(String path, List<String> together) throws IOException {
    return freeze(path).map(device -> () -> device);
  }

  /** Until closed, keeps a volume's writers quiesced, with all completed work flushed. */
  @FunctionalInterface
  interface QuiesceHandle extends AutoCloseable {
    @Override
    void close();
  }

  /**
   * Before a volume is copied, quiesces the programs that write to it, if the administrator has
   * configured hooks for this. VM disks are quiesced by {@link #freeze(String, List)} instead.
   *
   * @throws CannotFreezeException if quiescing fails
   */
  default QuiesceHandle quiesce(String volume) throws IOException {
    return () -> {};
  }

  /**
   * Describes any configuration of this host that would use the file or device later, even if
   * nothing has it open now, such as "/etc/fstab mounts /dev/sdb1".
   */
  default Optional<String> findConfiguredUse(String path) throws IOException, InterruptedException {
    return Optional.empty();
  }

  /**
   * Keeps this host from recognising the contents of a logged volume's data disk, where possible.
   * Idempotent. Lasts until {@link #removeHostConfig}.
   */
  default void hideFromHost(String volume, String path) throws IOException, InterruptedException {}

  /**
   * Undoes {@link #hideFromHost}, and removes the volume's hooks so that no new volume inherits
   * them.
   */
  default void removeHostConfig(String volume) throws IOException, InterruptedException {}

  /**
   * Whether an operator has approved the path for the volume by adding or restoring a virtual
   * machine.
   */
  default boolean isPathApproved(String volume, String path)
      throws IOException, InterruptedException {
    return false;
  }

  /**
   * Clones a file. The clone uses no extra disk space until either file changes, and is durable on
   * return.
   *
   * @return false if the file system does not support cloning, in which case no file is created
   * @throws FileAlreadyExistsException if the name is already used
   */
  boolean cloneFile(String from, String to) throws IOException;

  /**
   * Evidence of writes to the source. Two equal stamps prove that nothing was written in between;
   * different stamps prove that something was. {@link ChangeStamp#UNKNOWN} proves nothing.
   */
  ChangeStamp changeStamp(String path) throws IOException;

  /**
   * Identity prefix for a file whose creation time is unknown. Files on different file systems may
   * have the same identity.
   */
  String INODE_ONLY = "inode ";

  /** Prefix of a VM disk's identity. The rest names the VM and disk; content is not examined. */
  String DISK_OF_VM = "disk of VM ";

  /**
   * The identity of a file or block device, independent of its path and content: inode and time of
   * creation, serial number, or uuid. It is stable across reboots. Empty if there is none. See
   * {@link SourceIdentity}.
   *
   * @throws NoSuchFileException if nothing is there
   */
  String deviceIdentity(String path) throws IOException;

  /** The files and devices behind a path. The path may be a directory, or may not exist yet. */
  DeviceStack deviceStack(String path) throws IOException;

  /**
   * Renames a file within its directory, durably. Never replaces another file.
   *
   * @throws FileAlreadyExistsException if the name is already used
   */
  void rename(String from, String to) throws IOException;

  /** Deletes a file, durably. Does nothing if there is no such file. */
  void delete(String path) throws IOException;

  /**
   * Total size of the file system that contains, or would contain, a file.
   *
   * @throws NoSuchFileException if the directory does not exist
   */
  long fileSystemBytes(String path) throws IOException;

  /**
   * The space available for a new file at the given path.
   *
   * @throws NoSuchFileException if the directory does not exist
   */
  long freeBytes(String path) throws IOException;

  /** Allocates zeroed memory that is never freed and is suited to direct IO with these devices. */
  default ByteBuffer allocateBuffer(int bytes) {
    return BufferPool.allocateAligned(bytes);
  }

  /** When a file's data last changed; empty if that is unknown. */
  default Optional<Instant> lastModified(String path) throws IOException {
    return Optional.empty();
  }
}
