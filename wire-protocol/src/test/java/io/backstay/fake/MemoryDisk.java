package io.backstay.fake;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import io.backstay.platform.SharedMemoryStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * The disks of one simulated host: a tree of folders, files and block devices, used by processes
 * that come and go.
 *
 * <pre>
 *   MemoryDisk disk = new MemoryDisk();
 *   Directory state = disk.directory("/state");       // of the current process
 *   disk.processDeath();                               // state and all that it opened are dead
 *   Directory again = disk.directory("/state");       // the next process finds what was written
 *   disk.powerLoss(random);                            // what was not synced may be gone
 * </pre>
 *
 * <p>If several processes share a host, each uses its own {@link Mount}, which can die separately.
 *
 * <p>A write across a 4 KiB boundary is two operations, so that a process can die in between.
 * Thread-safe. The hook runs outside of the lock and may kill the process.
 */
public final class MemoryDisk {
  /** Alignment that the devices require by default: the strictest one that the interface allows. */
  public static final int ALIGNMENT_BYTES = 4096;

  private final CloseableLock lock = new CloseableLock();
  private final int alignmentBytes;
  private final DiskFaults faults = new DiskFaults();
  private MemoryFolder root = new MemoryFolder(1);
  private volatile Consumer<String> hook = operation -> {};
  private long inodes = 1;
  private long boots = 1;
  private long capacityBytes = Long.MAX_VALUE;
  private volatile long inodesMax = Long.MAX_VALUE;
  private int linksMax = 65_000;
  private long fileSystemBytes = Long.MAX_VALUE;
  private boolean reflinks;
  private volatile Optional<FrozenDisk.ChangedExtents> bitmap = Optional.empty();
  private boolean stamps = true;
  private boolean faultsEnabled = true;
  private final Map<String, FakeSharedMemory.Pages> shared = new TreeMap<>();
  private final List<Mount> mounts = new ArrayList<>();
  private Mount only = new Mount("process 1");
  private int lives = 1;

  public MemoryDisk() {
    this(ALIGNMENT_BYTES);
  }

  public MemoryDisk(int alignmentBytes) {
    if (Integer.bitCount(alignmentBytes) != 1 || alignmentBytes > ALIGNMENT_BYTES) {
      throw new IllegalArgumentException(
          "alignment %d is not a power of two from 1 to %d"
              .formatted(alignmentBytes, ALIGNMENT_BYTES));
    }
    this.alignmentBytes = alignmentBytes;
  }

  /** One process's view of the disk. Everything that it opened dies with it. */
  public final class Mount {
    private final String process;
    private boolean dead;

    private Mount(String process) {
      this.process = process;
    }

    /**
     * The directory at an absolute path. It and its parent directories are created durably if
     * necessary.
     */
    public Directory directory(String path) {
      return locked(
          () -> new MemoryDirectory(MemoryDisk.this, this, path, folders(absolute(path))));
    }

    public DeviceProvider devices() {
      return new MemoryDeviceProvider(MemoryDisk.this, this);
    }

    public SharedMemoryStore sharedMemoryStore() {
      return new FakeSharedMemoryStore(MemoryDisk.this, this);
    }

    /**
     * Kills the process: all current and future operations of its directories, devices and files
     * throw {@link ProcessDiedError}. Written data is kept.
     */
    public void die() {
      locked(() -> dead = true);
    }

    /** Call this only while holding the disk's lock. */
    boolean isDead() {
      return dead;
    }
  }

  /** Adds a process that shares this host with others. */
  public Mount mount(String process) {
    Mount mount = new Mount(process);
    locked(() -> mounts.add(mount));
    return mount;
  }

  /**
   * The mount of the only process, or a new one if the last process is dead. A hook that may run in
   * a background thread should kill this mount: by the time that it runs, {@link #killProcess}
   * could already mean the next process.
   */
  public Mount current() {
    return locked(() -> {
      if (only.dead) only = new Mount("process " + ++lives);
      return only;
    });
  }

  /** For the only process of this host. */
  public Directory directory(String path) {
    return current().directory(path);
  }

  /** For the only process of this host. */
  public DeviceProvider devices() {
    return current().devices();
  }

  /** For the only process of this host. */
  public SharedMemoryStore sharedMemoryStore() {
    return current().sharedMemoryStore();
  }

  /** Kills the only process of this host; {@link #directory} then serves the next one. */
  public void killProcess() {
    current().die();
  }

  /** All processes die. Data that was not durable is lost, kept or damaged at random. */
  public void powerLoss(RandomGenerator random) {
    locked(() -> {
      only.die();
      mounts.forEach(Mount::die);
      mounts.clear();
      root.losePower(random);
      shared.clear();
      boots++;
    });
  }

  /** All processes die, and all of their data is lost. */
  public void wipe() {
    locked(() -> {
      only.die();
      mounts.forEach(Mount::die);
      mounts.clear();
      root = new MemoryFolder(nextInode());
      shared.clear();
      boots++;
    });
  }

  /**
   * A copy of this host's current disks, without its memory. The host can be rolled back to it
   * later.
   */
  public MemoryDisk copy() {
    return copy(MemoryFolder::durableCopy);
  }

  /** What a power loss at this moment might leave. This host goes on undisturbed. */
  public MemoryDisk copyAfterPowerLoss(RandomGenerator random) {
    return copy(folder -> folder.copyAfterPowerLoss(random));
  }

  private MemoryDisk copy(UnaryOperator<MemoryFolder> copier) {
    MemoryDisk copy = new MemoryDisk(alignmentBytes);
    locked(() -> {
      copy.root = copier.apply(root);
      copy.inodes = inodes;
      copy.boots = boots + 1;
      copy.reflinks = reflinks;
      copy.stamps = stamps;
      copy.capacityBytes = capacityBytes;
      copy.inodesMax = inodesMax;
      copy.linksMax = linksMax;
      copy.fileSystemBytes = fileSystemBytes;
    });
    return copy;
  }

  /** Creates a block device at that path, all zero and durable. */
  public void addBlockDevice(String path, long sizeBytes) {
    locked(() -> {
      Path at = absolute(path);
      MemoryFolder parent = folders(at.getParent());
      parent.bind(at.getFileName().toString(), MemoryFile.blockDevice(nextInode(), sizeBytes));
      parent.sync();
    });
  }

  /** Runs before each operation, with its name and paths. May block, kill or crash. */
  public void beforeEachOperation(Consumer<String> hook) {
    this.hook = hook;
  }

  /**
   * Limits the space for the bytes of files. Block devices, and open files without a name, need no
   * space.
   */
  public void capacity(long bytes) {
    locked(() -> capacityBytes = bytes);
  }

  /**
   * Sets whether sources can be frozen, as with XFS and Btrfs. By default they cannot, as with
   * ext4.
   */
  public void setFreezeSupported(boolean can) {
    locked(() -> reflinks = can);
  }

  /** From now on, frozen files report only these changes, like the disks of a virtual machine. */
  public void reportChanges(FrozenDisk.ChangedExtents changes) {
    setFreezeSupported(true);
    bitmap = Optional.of(changes);
  }

  /** Sets whether there is evidence of writes. By default, there is. */
  public void setStampsSupported(boolean can) {
    locked(() -> stamps = can);
  }

  /** Makes the next flush or sync fail for a file that was opened under this path (rule L3). */
  public void failNextFlush(String path) {
    locked(() -> faults.failNextFlush(path));
  }

  /** Makes reads of the range fail until {@link #clearFaults}. */
  public void failReads(String path, long from, long to) {
    locked(() -> faults.failReads(path, from, to));
  }

  /** Makes writes to the range fail until {@link #clearFaults}. */
  public void failWrites(String path, long from, long to) {
    locked(() -> faults.failWrites(path, from, to));
  }

  /** Clears all read, write and flush failures. Flipped bits remain. */
  public void clearFaults() {
    locked(faults::clear);
  }

  /** Sets whether failures and the space limit apply. A test turns them off to inspect the disk. */
  public void faultsEnabled(boolean act) {
    locked(() -> faultsEnabled = act);
  }

  /** Flips one bit of an existing file or block device. */
  public void flipBit(String path, long offset, int bit) {
    locked(() -> {
      Path at = absolute(path);
      if (folders(at.getParent()).get(at.getFileName().toString()) instanceof MemoryFile file)
        file.flipBit(offset, bit);
      else throw new IllegalArgumentException(path + " is a directory");
    });
  }

  // ---- for the other classes of this package

  /** An operation, which runs while the lock is held. */
  interface Action<T> {
    T run() throws IOException;
  }

  <T> T operate(Mount mount, String operation, Action<T> action) throws IOException {
    hook.accept(operation);
    try (var _ = lock.acquire()) {
      if (mount.dead)
        throw new ProcessDiedError(mount.process + " is dead; it tried: " + operation);
      return action.run();
    }
  }

  int alignmentBytes() {
    return alignmentBytes;
  }

  DiskFaults faults() {
    return faultsEnabled ? faults : DiskFaults.NONE;
  }

  Optional<FrozenDisk.ChangedExtents> bitmap() {
    return bitmap;
  }

  boolean reflinks() {
    return reflinks;
  }

  boolean stamps() {
    return stamps;
  }

  long boots() {
    return boots;
  }

  long nextInode() {
    return ++inodes;
  }

  Map<String, FakeSharedMemory.Pages> shared() {
    return shared;
  }

  MemoryFolder root() {
    return root;
  }

  long freeBytes() {
    return capacityBytes == Long.MAX_VALUE || !faultsEnabled
        ? Long.MAX_VALUE
        : Math.max(0, capacityBytes - root.usedBytes());
  }

  /**
   * Sets the size of the file system. Other programs' files also count against {@link #capacity}.
   */
  public void setFileSystemBytes(long bytes) {
    locked(() -> fileSystemBytes = bytes);
  }

  /** Limits the number of names of one file. The default is ext4's limit. */
  public void setLinksMax(int links) {
    locked(() -> linksMax = links);
  }

  int linksMax() {
    return linksMax;
  }

  /** Limits the number of files and directories. */
  public void inodes(long total) {
    inodesMax = total;
  }

  Optional<InodeCounts> inodes() {
    if (inodesMax == Long.MAX_VALUE) return Optional.empty();
    return locked(
        () -> Optional.of(new InodeCounts(Math.max(0, inodesMax - root.usedInodes()), inodesMax)));
  }

  long fileSystemBytes() {
    return fileSystemBytes;
  }

  long capacityBytes() {
    return capacityBytes;
  }

  void requireSpace(String path) throws NoSpaceException {
    if (freeBytes() == 0 || inodes().filter(inodes -> inodes.free() == 0).isPresent())
      throw new NoSpaceException("cannot create " + path + ": No space left on device");
  }

  static Path absolute(String path) {
    Path at = Path.of(path);
    if (!at.isAbsolute())
      throw new IllegalArgumentException("'" + path + "' is not an absolute path");
    return at.normalize();
  }

  /** The folder at a path. Missing parents are created durably. */
  private MemoryFolder folders(Path path) {
    MemoryFolder folder = root;
    for (Path name : path) {
      folder = childOf(folder, name.toString());
    }
    return folder;
  }

  private MemoryFolder childOf(MemoryFolder folder, String name) {
    if (!folder.has(name)) {
      folder.bind(name, new MemoryFolder(nextInode()));
      folder.sync();
    }
    if (folder.get(name) instanceof MemoryFolder child) return child;
    throw new IllegalArgumentException(name + " is a file, not a directory");
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.acquire()) {
      return action.get();
    }
  }

  private void locked(Runnable action) {
    try (var _ = lock.acquire()) {
      action.run();
    }
  }
}
