package io.backstay.fake;

import io.backstay.platform.Directory;
import io.backstay.platform.PoolMounts;
import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/** Mount points with a {@link MemoryDisk} each, which can be unplugged and replaced. */
public final class MemoryPoolMounts implements PoolMounts {
  /** The pool's directory on each disk. */
  public static final String DIRECTORY = "/backstay-pool";

  private final Map<String, MemoryDisk> mounted = new ConcurrentHashMap<>();
  private final Map<String, String> warnings = new ConcurrentHashMap<>();
  private final Set<String> withoutSmart = ConcurrentHashMap.newKeySet();
  private volatile BiConsumer<String, String> hook = (path, operation) -> {};

  /** Mounts a new, blank disk. */
  public MemoryDisk mount(String path) {
    return mount(path, new MemoryDisk());
  }

  public MemoryDisk mount(String path, MemoryDisk disk) {
    mounted.put(path, disk);
    disk.beforeEachOperation(operation -> {
      hook.accept(path, operation);
      if (!disk.equals(mounted.get(path))) fail(new IOException(path + ": Input/output error"));
    });
    return disk;
  }

  /** Removes a disk. Every operation on it fails, also on open files, until it is mounted again. */
  public MemoryDisk unplug(String path) {
    return mounted.remove(path);
  }

  public MemoryDisk disk(String path) {
    return mounted.get(path);
  }

  public List<MemoryDisk> disks() {
    return List.copyOf(new TreeMap<>(mounted).values());
  }

  /** Runs before each operation, with the mount point and the operation. May block or kill. */
  public void beforeEachOperation(BiConsumer<String, String> hook) {
    this.hook = hook;
  }

  public void hideSmart(String path) {
    withoutSmart.add(path);
  }

  public void warn(String path, String warning) {
    warnings.put(path, warning);
  }

  @SuppressWarnings("unchecked") // A disk's hook cannot declare the exception.
  public static <E extends Exception> void fail(Exception e) throws E {
    throw (E) e;
  }

  private Directory top(String path) throws UnusablePathException {
    MemoryDisk disk = mounted.get(path);
    if (disk == null) throw new UnusablePathException("no file system is mounted at " + path);
    return disk.directory("/");
  }

  @Override
  public Optional<Directory> openPoolDirectory(String path) throws IOException {
    Directory top = top(path);
    String name = DIRECTORY.substring(1);
    return top.exists(name) ? Optional.of(top.child(name)) : Optional.empty();
  }

  @Override
  public void requireBlank(String path, Collection<String> others) throws IOException {
    Optional<Directory> own = openPoolDirectory(path);
    if (top(path).list().size() > (own.isPresent() ? 1 : 0)
        || (own.isPresent() && !own.get().list().isEmpty()))
      throw new UnusablePathException(path + " is not blank");
  }

  @Override
  public Directory createPoolDirectory(String path) throws IOException {
    Directory directory = top(path).child(DIRECTORY.substring(1));
    top(path).sync();
    return directory;
  }

  @Override
  public Optional<String> readSmartWarning(String path) throws IOException {
    if (withoutSmart.contains(path)) throw new IOException("it is asleep");
    return Optional.ofNullable(warnings.get(path));
  }
}
