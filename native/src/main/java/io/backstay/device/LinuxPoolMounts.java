package io.backstay.device;

import io.backstay.platform.Directory;
import io.backstay.platform.PoolMounts;
import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Collections;
import java.util.Optional;
import java.util.Set;

/** The mounted file systems of this host, as the disks of a pool. */
public final class LinuxPoolMounts implements PoolMounts {
  /** The pool's directory on each disk. */
  public static final String DIRECTORY = "backstay-pool";

  /** In a test group, a directory whose name ends like this stands in for a disk. */
  public static final String FAKE_DISK = ".test-disk";

  private final SmartctlReader smart;
  private final boolean hasFakeDisks;

  public LinuxPoolMounts(ProgramRunner programRunner) {
    this(new SmartctlReader(programRunner), false);
  }

  private LinuxPoolMounts(SmartctlReader smart, boolean hasFakeDisks) {
    this.smart = smart;
    this.hasFakeDisks = hasFakeDisks;
  }

  /** For a test group. Stand-ins need no privileges, but they all fail with their file system. */
  public LinuxPoolMounts withFakeDisks() {
    return new LinuxPoolMounts(smart, true);
  }

  @Override
  public Optional<Directory> openPoolDirectory(String path) throws IOException {
    Mount mount = requireMounted(path);
    Optional<Directory> directory =
        FileDirectory.openIfExists(Path.of(mount.mountPoint(), DIRECTORY));
    // If the disk was unmounted in between, we have looked at the bare mount point.
    if (!requireMounted(path).equals(mount)) throw notMounted(path);
    return directory;
  }

  @Override
  public void requireBlank(String path, Collection<String> others) throws IOException {
    Mount mount = requireMounted(path);
    Path point = Path.of(mount.mountPoint());
    if (!Files.isDirectory(point) || !Files.isWritable(point))
      throw new UnusablePathException(path + " is not a writable directory");
    if (DeviceStackResolver.resolve(point).isOnAttachedVolume())
      throw new UnusablePathException(
          path + " is on an attached volume, which cannot hold backups");
    for (Path entry : DeviceStackResolver.listDirectory(point))
      if (!entry.endsWith("lost+found") && !isEmptyPoolDirectory(entry))
        throw new UnusablePathException(
            "%s is not blank: it contains %s".formatted(path, entry.getFileName()));
    Set<String> storage = mount.failureDomains();
    for (String other : others) {
      Optional<Mount> theirs = other.equals(path) ? Optional.empty() : find(other);
      if (theirs.isEmpty()) continue;
      for (String shared : theirs.get().failureDomains())
        if (storage.contains(shared))
          throw new UnusablePathException(
              "%s and %s would fail together: both are on %s".formatted(path, other, shared));
    }
  }

  /**
   * Whether a path without links is, or is in, the directory of a pool. This needs no list of the
   * disks, so it also covers the pools of other groups, and never waits for an unrelated disk.
   */
  static boolean isInPool(Path real) {
    for (Path above = real; above != null; above = above.getParent())
      if (above.endsWith(DIRECTORY) && Files.exists(above.resolve("label"))) return true;
    return false;
  }

  /** Anybody may create a directory on some file systems, and could then replace our files. */
  private static boolean isEmptyPoolDirectory(Path entry) throws IOException {
    return entry.endsWith(DIRECTORY)
        && Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)
        && Files.getOwner(entry).equals(Files.getOwner(Path.of("/proc/self")))
        && DeviceStackResolver.listDirectory(entry).isEmpty();
  }

  @Override
  public Directory createPoolDirectory(String path) throws IOException {
    FileDirectory.openOrCreate(Path.of(requireMounted(path).mountPoint(), DIRECTORY));
    return openPoolDirectory(path).orElseThrow(() -> notMounted(path));
  }

  @Override
  public Optional<String> readSmartWarning(String path) throws IOException {
    Set<String> disks = requireMounted(path).disks();
    if (disks.isEmpty()) throw new IOException("no local disk was found under the file system");
    Optional<IOException> unknown = Optional.empty();
    for (String disk : disks) {
      try {
        Optional<String> warning = smart.warning("/dev/" + disk);
        if (warning.isPresent()) return warning;
      } catch (IOException e) {
        unknown = Optional.of(e);
      }
    }
    if (unknown.isPresent()) throw unknown.get();
    return Optional.empty();
  }

  /** Whether two existing paths are on one file system, or on file systems that share a disk. */
  public static boolean areOnSameDisk(Path one, Path other) throws IOException {
    return !Collections.disjoint(failureDomainsOf(one), failureDomainsOf(other));
  }

  private static Set<String> failureDomainsOf(Path path) throws IOException {
    for (Path above = path.toRealPath(); above != null; above = above.getParent()) {
      Optional<Mount> mount = mountAt(above.toString());
      if (mount.isPresent()) return mount.get().failureDomains();
    }
    return Set.of("the root file system"); // In a chroot, it is not in the table.
  }

  private Mount requireMounted(String path) throws IOException {
    return find(path).orElseThrow(() -> notMounted(path));
  }

  private static UnusablePathException notMounted(String path) {
    return new UnusablePathException("no file system is mounted at " + path);
  }

  /** Touches the disk only if the path contains a link. */
  private Optional<Mount> find(String path) throws IOException {
    if (hasFakeDisks && path.endsWith(FAKE_DISK) && Files.isDirectory(Path.of(path)))
      return Optional.of(new Mount("stand-in " + path, path, "directory", "none"));
    Optional<Mount> mount = mountAt(path);
    try {
      return mount.isPresent() ? mount : mountAt(Path.of(path).toRealPath().toString());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  private static Optional<Mount> mountAt(String point) throws IOException {
    return Mount.all().reversed().stream()
        .filter(mount -> mount.mountPoint().equals(point))
        .findFirst();
  }
}
