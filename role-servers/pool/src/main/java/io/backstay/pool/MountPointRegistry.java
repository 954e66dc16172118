package io.backstay.pool;

import io.backstay.metadata.MirroredFile;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PoolMounts;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The places where a pool's disks may be, and what is there now. A disk is recognized by its label,
 * not by its mount point. The places are noted in the server's own directory, and in every label.
 */
final class MountPointRegistry {
  /** Why a member is missing from its mount point, if the disks were mounted in another order. */
  static final String TAKEN = "another disk of the pool is mounted there";

  private static final String FILE = "pool";

  /** What the server remembers. */
  record SavedState(long pool, List<String> paths) {}

  /**
   * What is at one mount point.
   *
   * @param directory the pool's directory there, if there is one
   * @param problem why there is no label; empty if there is one
   */
  record MountProbe(
      DiskExecutor executor,
      Optional<Directory> directory,
      Optional<DiskLabel> label,
      String problem) {
    String path() {
      return executor.path();
    }

    /** Why this disk cannot serve as a member of the labelled pool; empty if it can. */
    Optional<String> rejectionReason(DiskLabel newest) {
      if (label.isEmpty()) return Optional.of(problem);
      DiskLabel found = label.get();
      if (found.pool() != newest.pool())
        return Optional.of("it belongs to another pool, of the archive " + found.owner());
      if (found.epoch() == 0) return Optional.of("it is initialized, but has not been added");
      Optional<DiskLabel.Member> member = newest.member(found.disk());
      if (member.filter(current -> current.status() != DiskLabel.MemberStatus.FAILED).isEmpty())
        return Optional.of("it is stale: it was given up or drained");
      if (found.epoch() < member.get().epoch())
        return Optional.of("it is stale: it is an older copy of one of the pool's disks");
      return Optional.empty();
    }

    boolean isInitializedFor(long pool) {
      return label.filter(found -> found.pool() == pool && found.epoch() == 0).isPresent();
    }
  }

  private final PoolMounts mounts;
  private final Env env;
  private final Map<String, DiskExecutor> executors = new ConcurrentSkipListMap<>();

  MountPointRegistry(PoolMounts mounts, Env env, List<String> paths) {
    this.mounts = mounts;
    this.env = env;
    paths.forEach(this::executor);
  }

  static Optional<SavedState> readState(Directory own) throws IOException {
    return new MirroredFile<>(own, FILE, SavedState.class).load();
  }

  void writeState(Directory own, long pool) throws IOException {
    SavedState state = new SavedState(pool, paths());
    if (!readState(own).equals(Optional.of(state)))
      new MirroredFile<>(own, FILE, SavedState.class).writeDurably(state);
  }

  List<String> paths() {
    return List.copyOf(executors.keySet());
  }

  /** Adds the path to the places if it is new. */
  DiskExecutor executor(String path) {
    return executors.computeIfAbsent(path, _ -> new DiskExecutor(path, env));
  }

  /** Stops watching a path, such as one that a refused command named, and ends its threads. */
  void remove(String path) {
    Optional.ofNullable(executors.remove(path)).ifPresent(DiskExecutor::close);
  }

  /** Looks at several mount points at once. Changes nothing. */
  List<MountProbe> probe(Collection<String> paths) {
    DiskFanOut fanOut = new DiskFanOut(env);
    Map<String, MountProbe> seen = new ConcurrentHashMap<>();
    for (String path : paths) {
      DiskExecutor executor = executor(path);
      if (!executor.isHung()) fanOut.submit(executor, scratch -> seen.put(path, probe(executor)));
    }
    fanOut.await();
    return paths.stream()
        .map(path ->
            seen.getOrDefault(path, unlabelled(executor(path), Optional.empty(), DiskFanOut.HANGS)))
        .toList();
  }

  MountProbe probe(String path) {
    return probe(List.of(path)).getFirst();
  }

  private MountProbe probe(DiskExecutor executor) {
    try {
      Optional<Directory> directory = mounts.openPoolDirectory(executor.path());
      Optional<DiskLabel> label =
          directory.isEmpty() ? Optional.empty() : DiskLabel.read(directory.get());
      return label.isPresent()
          ? new MountProbe(executor, directory, label, "")
          : unlabelled(
              executor, directory, "the file system that is mounted there has no label of a pool");
    } catch (IOException e) {
      return unlabelled(executor, Optional.empty(), e.getMessage());
    }
  }

  private static MountProbe unlabelled(
      DiskExecutor executor, Optional<Directory> directory, String problem) {
    return new MountProbe(executor, directory, Optional.empty(), problem);
  }

  /** Makes a disk usable. This is the first change to it. */
  DiskHandle connect(MountProbe seen) throws IOException {
    AtomicReference<DiskHandle> link = new AtomicReference<>();
    DiskFanOut.run(
        seen.executor(),
        env,
        scratch -> link.set(DiskHandle.open(seen.executor(), seen.directory().orElseThrow())));
    return link.get();
  }

  /**
   * Like {@link PoolMounts#requireBlank}, but accepts the remains of an interrupted initialization.
   */
  void requireBlank(MountProbe seen, Collection<String> others) throws IOException {
    if (seen.executor().isHung()) throw new IOException(DiskFanOut.HANGS);
    DiskFanOut.run(
        seen.executor(),
        env,
        scratch -> {
          if (seen.directory().isEmpty()
              || !DiskLabel.isFirstWriteInterrupted(seen.directory().get()))
            mounts.requireBlank(seen.path(), others);
        });
  }

  /** Writes a label to a disk that is not in use, creating the pool's directory if necessary. */
  void writeLabel(MountProbe seen, DiskLabel label) throws IOException {
    DiskFanOut.run(
        seen.executor(),
        env,
        scratch ->
            label.write(
                seen.directory().isPresent()
                    ? seen.directory().get()
                    : mounts.createPoolDirectory(seen.path())));
  }

  /** See {@link PoolMounts#readSmartWarning}. */
  Optional<String> smartWarning(String path) throws IOException {
    AtomicReference<Optional<String>> warning = new AtomicReference<>(Optional.empty());
    DiskFanOut.run(executor(path), env, scratch -> warning.set(mounts.readSmartWarning(path)));
    return warning.get();
  }

  void close() {
    executors.values().forEach(DiskExecutor::close);
  }
}
