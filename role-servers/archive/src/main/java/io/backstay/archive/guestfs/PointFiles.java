package io.backstay.archive.guestfs;

import io.backstay.archive.files.FileSystems;
import io.backstay.archive.files.FileSystems.Found;
import io.backstay.device.Tools;
import io.backstay.files.DirectoryListing;
import io.backstay.files.FileSink;
import io.backstay.files.Partition;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The file systems of a point that is served over NBD. 7-Zip reads those that it reads exactly,
 * because it starts at once. The others are mounted in an appliance (rule V15).
 */
final class PointFiles implements FileSystems.Disk {
  /** Linux's limit on symbolic links in one path; it prevents endless loops. */
  private static final int LINKS_MAX = 40;

  private final Tools tools;
  private final UnprivilegedUser sandboxUser;
  private final MountedExport shown;
  private final Path disk;
  private final Appliances.Slot appliance;
  private final List<Partition> partitions;
  private final Map<Partition, Long> offsets = new HashMap<>();
  private final Set<Partition> repaired = ConcurrentHashMap.newKeySet();

  /** Held while a reader is prepared, which may write to the file system. */
  private final Guard lock = new Guard();

  private final Set<Partition> checked = new HashSet<>();
  private final Map<Partition, Path> parts = new HashMap<>();
  private final Map<Partition, FileSystemReader> readers = new HashMap<>();

  /** Logical volumes and subvolumes; empty until somebody needs them. */
  private volatile Optional<Map<Partition, MountedFileSystem>> inner = Optional.empty();

  private final Guard innerLock = new Guard();

  private PointFiles(
      Tools tools, UnprivilegedUser sandboxUser, Appliances appliances, MountedExport shown)
      throws IOException, InterruptedException, RefusedException {
    this.tools = tools;
    this.sandboxUser = sandboxUser;
    this.shown = shown;
    this.disk = shown.whole();
    Partitions.Table table = new Partitions(sandboxUser, disk).read();
    this.appliance = appliances.slot(sandboxUser, disk, table.sectorBytes());
    List<Partitions.Placed> all = table.partitions();
    this.partitions = all.stream().map(Partitions.Placed::partition).toList();
    all.forEach(one -> offsets.put(one.partition(), one.offset()));
  }

  static PointFiles of(
      Tools tools, UnprivilegedUser sandboxUser, Appliances appliances, MountedExport shown)
      throws IOException, InterruptedException, RefusedException {
    try {
      return new PointFiles(tools, sandboxUser, appliances, shown);
    } catch (IOException | InterruptedException | RefusedException | RuntimeException e) {
      shown.close();
      throw e;
    }
  }

  @Override
  public List<Partition> partitions() {
    return Stream.concat(partitions.stream(), inner.orElse(Map.of()).keySet().stream()).toList();
  }

  @Override
  public List<Partition> readable() throws IOException, InterruptedException, RefusedException {
    if (appliance.isInstalled() && partitions.stream().anyMatch(InnerVolumes::mayBeIn))
      try (Closeable _ = appliance.hold();
          var _ = innerLock.holdInterruptibly()) {
        if (inner.isEmpty()) inner = Optional.of(InnerVolumes.of(appliance, partitions));
      }
    return partitions().stream().filter(this::isReadable).toList();
  }

  /** Without libguestfs, LVM counts as readable, so that the error tells what to install. */
  private boolean isReadable(Partition partition) {
    String type = partition.type().orElse("");
    return MountedFileSystem.TYPES.contains(type)
        || (SevenZip.TYPES.contains(type) && offsets.containsKey(partition))
        || (type.equals(InnerVolumes.LVM) && inner.isEmpty());
  }

  /** Does not start the appliance for a partition that can be read without it. */
  private List<Partition> searched(String wanted)
      throws IOException, InterruptedException, RefusedException {
    if (wanted == null) return readable();
    for (Partition one : partitions)
      if (one.name().equals(wanted) && !InnerVolumes.mayBeIn(one))
        return isReadable(one) ? List.of(one) : List.of();
    List<Partition> named = readable().stream().filter(one -> one.name().equals(wanted)).toList();
    if (named.isEmpty() && partitions.stream().anyMatch(InnerVolumes::mayBeIn))
      appliance.requireInstalled();
    return named;
  }

  @Override
  public Found find(String path, String wanted, int entriesMax)
      throws IOException, InterruptedException, RefusedException {
    try (Closeable _ = appliance.hold()) {
      return findIn(searched(wanted), path, entriesMax);
    }
  }

  private Found findIn(List<Partition> searched, String path, int entriesMax)
      throws InterruptedException, RefusedException {
    List<Found> found = new ArrayList<>();
    List<String> troubles = new ArrayList<>();
    Optional<RefusedException> refused = Optional.empty();
    for (Partition partition : searched) {
      try {
        lookUp(partition, path, entriesMax).ifPresent(found::add);
      } catch (IOException e) {
        troubles.add("%s: %s".formatted(partition.words(), e.getMessage()));
      } catch (RefusedException e) {
        refused = Optional.of(e);
        troubles.add(
            "%s: %s; %s".formatted(partition.words(), e.refusal().message(), e.refusal().next()));
      }
    }
    if (found.size() == 1 && troubles.isEmpty()) return found.getFirst();
    if (found.isEmpty() && refused.isPresent()) throw refused.get();
    String attempted = "find /%s in the restore point".formatted(path);
    if (found.size() > 1)
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "several partitions contain this path")
              .attempted(attempted)
              .found(
                  found.stream()
                      .map(each -> "partition " + each.partition().name())
                      .collect(Collectors.joining(", ")))
              .next("choose one with --partition"));
    if (found.size() == 1)
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "an unreadable partition may also contain this path")
              .attempted(attempted)
              .found(String.join(System.lineSeparator(), troubles))
              .next(
                  "to use the partition where the path was found, add --partition "
                      + Appliance.quoted(found.getFirst().partition().name())));
    if (searched.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.UNSUPPORTED, "no readable file system was found")
              .attempted(attempted)
              .found(describe(partitions()))
              .next(
                  "choose another partition, or export the point and use the file system's own tools: backstay export open"));
    if (!troubles.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "a file system cannot be read")
              .attempted(attempted)
              .found(String.join(System.lineSeparator(), troubles))
              .next("try another point, or use the file system's own tools: backstay export open"));
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_FOUND, "the path was not found")
            .attempted(attempted)
            .found("not in " + describe(searched.size() == 1 ? searched : partitions()))
            .next(
                (searched.size() == 1
                        ? ""
                        : "if it is in a separate file system such as /home, omit the mount point; ")
                    + "to list the contents: backstay file list NAME"));
  }

  private Optional<Found> lookUp(Partition partition, String path, int entriesMax)
      throws IOException, InterruptedException, RefusedException {
    Optional<DirectoryListing> entries = list(partition, path, entriesMax);
    if (entries.isPresent())
      return Optional.of(
          new Found(partition, path, entries.get().entries(), entries.get().hasMore()));
    Optional<String> resolved =
        resolve(reader(partition), path).filter(other -> !other.equals(path));
    if (resolved.isEmpty()) return Optional.empty();
    return list(partition, resolved.get(), entriesMax)
        .map(found -> new Found(partition, resolved.get(), found.entries(), found.hasMore()));
  }

  /**
   * Follows symbolic links in the directory components of a path, as the guest would, but never
   * leaves the partition. A link in the last component is not followed.
   *
   * @return empty if the links form a loop
   */
  private static Optional<String> resolve(FileSystemReader reader, String path)
      throws IOException, InterruptedException, RefusedException {
    Deque<String> ahead = new ArrayDeque<>(List.of(path.split("/")));
    List<String> passed = new ArrayList<>();
    for (int links = 0; !ahead.isEmpty(); ) {
      String name = ahead.removeFirst();
      if (name.isEmpty() || name.equals(".")) continue;
      if (name.equals("..")) {
        if (!passed.isEmpty()) passed.removeLast();
        continue;
      }
      passed.add(name);
      Optional<String> link =
          ahead.isEmpty() ? Optional.empty() : reader.link(String.join("/", passed));
      if (link.isEmpty()) continue;
      if (++links > LINKS_MAX) return Optional.empty();
      passed.removeLast();
      if (link.get().startsWith("/")) passed.clear();
      List.of(link.get().split("/")).reversed().forEach(ahead::addFirst);
    }
    return Optional.of(String.join("/", passed));
  }

  /** Repairs a damaged file system if possible. Only the export changes, not the point. */
  private Optional<DirectoryListing> list(Partition partition, String path, int entriesMax)
      throws IOException, InterruptedException, RefusedException {
    FileSystemReader reader = reader(partition);
    try {
      return reader.list(path, entriesMax);
    } catch (SevenZip.UnreadableException e) {
      if (!isExt(partition)) throw e;
      repair(partition);
    }
    try {
      return reader(partition).list(path, entriesMax);
    } catch (SevenZip.UnreadableException e) {
      return moveToAppliance(partition).list(path, entriesMax);
    }
  }

  /** 7-Zip also rejects some intact file systems, such as one with old data in unused inodes. */
  private FileSystemReader moveToAppliance(Partition partition)
      throws IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      // e2fsck wrote through the partition's own file, so the cache of the whole disk is stale.
      tools.run("dd", "if=" + disk, "iflag=nocache", "count=0");
      readers.put(partition, MountedFileSystem.of(appliance, partition));
      return readers.get(partition);
    }
  }

  private void repair(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    try (var _ = lock.holdInterruptibly()) {
      if (!checked.add(partition)) return;
      repaired.add(partition);
      if (sandboxUser.run(_ -> {}, "e2fsck", "-f", "-y", file(partition).toString()).exit() == 0)
        repaired.remove(partition); // It was intact.
    }
  }

  private static boolean isExt(Partition partition) {
    return partition.type().filter(type -> type.startsWith("ext")).isPresent();
  }

  private static String describe(List<Partition> partitions) {
    return partitions.stream()
        .map(partition ->
            "%s: %s"
                .formatted(partition.words(), partition.type().orElse("no recognised file system")))
        .collect(Collectors.joining(", "));
  }

  @Override
  public Optional<String> copy(Partition partition, String path, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    try (Closeable _ = appliance.hold()) {
      FileSystemReader reader = reader(partition);
      if (!(reader instanceof SevenZip sevenZip)) return reader.copy(path, sink);
      List<String> sparse = sevenZip.tooSparse(path);
      if (sparse.isEmpty()) return reader.copy(path, sink);
      if (sparse.contains(path)) {
        boolean canMount =
            appliance.isInstalled()
                && MountedFileSystem.TYPES.contains(partition.type().orElseThrow());
        return (canMount ? moveToAppliance(partition) : reader).copy(path, sink);
      }
      // The other files must not have to wait for an appliance.
      return Optional.of(
          "these files were skipped because of their huge holes: %s. Copy them one by one%s"
              .formatted(
                  Names.some(sparse),
                  sevenZip.copy(path, sparse, sink).map(". %s"::formatted).orElse("")));
    }
  }

  private FileSystemReader reader(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    if (!offsets.containsKey(partition)) return inner.orElseThrow().get(partition);
    try (var _ = lock.holdInterruptibly()) {
      if (!readers.containsKey(partition)) readers.put(partition, prepare(partition));
      return readers.get(partition);
    }
  }

  private FileSystemReader prepare(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    if (!SevenZip.TYPES.contains(partition.type().orElseThrow())
        || (isExt(partition) && !ExtFeatures.of(file(partition)).suitsSevenZip()))
      return MountedFileSystem.of(appliance, partition);
    if (isExt(partition)) replayJournal(partition);
    String program = tools.has("7zz") ? "7zz" : "7z";
    tools.require(SevenZip.PACKAGE, program);
    return new SevenZip(sandboxUser, program, file(partition));
  }

  private Path file(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    if (partition.name().equals(Partition.WHOLE_DISK)) return disk;
    Path known = parts.get(partition);
    if (known != null) return known;
    Path file = shown.part("p" + partition.name(), offsets.get(partition), partition.sizeBytes());
    parts.put(partition, file);
    return file;
  }

  /**
   * Replays the journal, which contains the newest changes if the guest was running. The changes go
   * to the export's file, not to the point. If that fails, the file system counts as damaged.
   */
  private void replayJournal(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    tools.require("e2fsprogs", "e2fsck");
    Path file = file(partition);
    boolean isDirty = ExtFeatures.of(file).needsRecovery();
    int exit =
        sandboxUser.run(_ -> {}, "e2fsck", "-y", "-E", "journal_only", file.toString()).exit();
    if (isDirty && (exit != 0 || ExtFeatures.of(file).needsRecovery())) {
      repair(partition);
      repaired.add(partition); // The newest changes may be lost.
    }
  }

  @Override
  public boolean wasRepaired(Partition partition) {
    return repaired.contains(partition);
  }

  @Override
  public void close() throws IOException {
    try (shown;
        appliance) {
      sandboxUser.killAll();
    }
  }
}
