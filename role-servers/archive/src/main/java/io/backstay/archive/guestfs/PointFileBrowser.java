package io.backstay.archive.guestfs;

import io.backstay.archive.files.FileSystemProvider;
import io.backstay.archive.files.FileSystemProvider.LookupResult;
import io.backstay.device.ProgramRunner;
import io.backstay.files.DirectoryListing;
import io.backstay.files.FileSink;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.platform.CloseableLock;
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
 * because it starts at once. The others are mounted in an appliance.
 */
final class PointFileBrowser implements FileSystemProvider.GuestDisk {
  /** Linux's limit on symbolic links in one path; it prevents endless loops. */
  private static final int LINKS_MAX = 40;

  private final ProgramRunner programRunner;
  private final ProcessSandbox sandbox;
  private final NbdFuseMount export;
  private final Path disk;
  private final AppliancePool.Slot appliance;
  private final List<Partition> partitions;
  private final Map<Partition, Long> offsets = new HashMap<>();
  private final Set<Partition> repaired = ConcurrentHashMap.newKeySet();

  /** Held while a reader is prepared, which may write to the file system. */
  private final CloseableLock lock = new CloseableLock();

  private final Set<Partition> checked = new HashSet<>();
  private final Map<Partition, Path> parts = new HashMap<>();
  private final Map<Partition, FileSystemReader> readers = new HashMap<>();

  /** Logical volumes and subvolumes; empty until somebody needs them. */
  private volatile Optional<Map<Partition, ApplianceFileReader>> inner = Optional.empty();

  private final CloseableLock innerLock = new CloseableLock();

  private PointFileBrowser(
      ProgramRunner programRunner,
      ProcessSandbox sandbox,
      AppliancePool appliances,
      NbdFuseMount export)
      throws IOException, InterruptedException, BackstayException {
    this.programRunner = programRunner;
    this.sandbox = sandbox;
    this.export = export;
    this.disk = export.mountWhole();
    PartitionScanner.PartitionTable table = new PartitionScanner(sandbox, disk).read();
    this.appliance = appliances.newSlot(sandbox, disk, table.sectorBytes());
    List<PartitionScanner.LocatedPartition> all = table.partitions();
    this.partitions = all.stream().map(PartitionScanner.LocatedPartition::partition).toList();
    all.forEach(partition -> offsets.put(partition.partition(), partition.offset()));
  }

  static PointFileBrowser of(
      ProgramRunner programRunner,
      ProcessSandbox sandbox,
      AppliancePool appliances,
      NbdFuseMount export)
      throws IOException, InterruptedException, BackstayException {
    try {
      return new PointFileBrowser(programRunner, sandbox, appliances, export);
    } catch (IOException | InterruptedException | BackstayException | RuntimeException e) {
      export.close();
      throw e;
    }
  }

  @Override
  public List<Partition> partitions() {
    return Stream.concat(partitions.stream(), inner.orElse(Map.of()).keySet().stream()).toList();
  }

  @Override
  public List<Partition> readablePartitions()
      throws IOException, InterruptedException, BackstayException {
    if (appliance.isInstalled()
        && partitions.stream().anyMatch(NestedVolumeScanner::mayContainVolumes))
      try (Closeable _ = appliance.pin();
          var _ = innerLock.acquireInterruptibly()) {
        if (inner.isEmpty()) inner = Optional.of(NestedVolumeScanner.scan(appliance, partitions));
      }
    return partitions().stream().filter(this::isReadable).toList();
  }

  /** Without libguestfs, LVM counts as readable, so that the error tells what to install. */
  private boolean isReadable(Partition partition) {
    String type = partition.type().orElse("");
    return ApplianceFileReader.TYPES.contains(type)
        || (SevenZipReader.TYPES.contains(type) && offsets.containsKey(partition))
        || (type.equals(NestedVolumeScanner.LVM) && inner.isEmpty());
  }

  /** Does not start the appliance for a partition that can be read without it. */
  private List<Partition> partitionsToSearch(String wanted)
      throws IOException, InterruptedException, BackstayException {
    if (wanted == null) return readablePartitions();
    for (Partition partition : partitions)
      if (partition.name().equals(wanted) && !NestedVolumeScanner.mayContainVolumes(partition))
        return isReadable(partition) ? List.of(partition) : List.of();
    List<Partition> named =
        readablePartitions().stream().filter(partition -> partition.name().equals(wanted)).toList();
    if (named.isEmpty() && partitions.stream().anyMatch(NestedVolumeScanner::mayContainVolumes))
      appliance.requireInstalled();
    return named;
  }

  @Override
  public LookupResult resolvePath(String path, String wanted, int entriesMax)
      throws IOException, InterruptedException, BackstayException {
    try (Closeable _ = appliance.pin()) {
      return findIn(partitionsToSearch(wanted), path, entriesMax);
    }
  }

  private LookupResult findIn(List<Partition> searched, String path, int entriesMax)
      throws InterruptedException, BackstayException {
    List<LookupResult> found = new ArrayList<>();
    List<String> problems = new ArrayList<>();
    Optional<BackstayException> refused = Optional.empty();
    for (Partition partition : searched) {
      try {
        lookUp(partition, path, entriesMax).ifPresent(found::add);
      } catch (IOException e) {
        problems.add("%s: %s".formatted(partition.description(), e.getMessage()));
      } catch (BackstayException e) {
        refused = Optional.of(e);
        problems.add(
            "%s: %s; %s".formatted(partition.description(), e.error().message(), e.error().next()));
      }
    }
    if (found.size() == 1 && problems.isEmpty()) return found.getFirst();
    if (found.isEmpty() && refused.isPresent()) throw refused.get();
    String attempted = "find /%s in the restore point".formatted(path);
    if (found.size() > 1)
      throw ErrorCode.BAD_INPUT
          .exception("several partitions contain this path")
          .attempted(attempted)
          .found(
              found.stream()
                  .map(result -> "partition " + result.partition().name())
                  .collect(Collectors.joining(", ")))
          .next("choose one with --partition");
    if (found.size() == 1)
      throw ErrorCode.BAD_INPUT
          .exception("an unreadable partition may also contain this path")
          .attempted(attempted)
          .found(String.join(System.lineSeparator(), problems))
          .next(
              "to use the partition where the path was found, add --partition "
                  + GuestfsAppliance.shellQuote(found.getFirst().partition().name()));
    if (searched.isEmpty())
      throw ErrorCode.UNSUPPORTED
          .exception("no readable file system was found")
          .attempted(attempted)
          .found(describe(partitions()))
          .next(
              "choose another partition, or export the point and use the file system's own tools: backstay export open");
    if (!problems.isEmpty())
      throw ErrorCode.CORRUPT
          .exception("a file system cannot be read")
          .attempted(attempted)
          .found(String.join(System.lineSeparator(), problems))
          .next("try another point, or use the file system's own tools: backstay export open");
    throw ErrorCode.NOT_FOUND
        .exception("the path was not found")
        .attempted(attempted)
        .found("not in " + describe(searched.size() == 1 ? searched : partitions()))
        .next(
            (searched.size() == 1
                    ? ""
                    : "if it is in a separate file system such as /home, omit the mount point; ")
                + "to list the contents: backstay file list NAME");
  }

  private Optional<LookupResult> lookUp(Partition partition, String path, int entriesMax)
      throws IOException, InterruptedException, BackstayException {
    Optional<DirectoryListing> entries = list(partition, path, entriesMax);
    if (entries.isPresent())
      return Optional.of(
          new LookupResult(partition, path, entries.get().entries(), entries.get().isTruncated()));
    Optional<String> resolved =
        resolve(reader(partition), path).filter(other -> !other.equals(path));
    if (resolved.isEmpty()) return Optional.empty();
    return list(partition, resolved.get(), entriesMax)
        .map(found ->
            new LookupResult(partition, resolved.get(), found.entries(), found.isTruncated()));
  }

  /**
   * Follows symbolic links in the directory components of a path, as the guest would, but never
   * leaves the partition. A link in the last component is not followed.
   *
   * @return empty if the links form a loop
   */
  private static Optional<String> resolve(FileSystemReader reader, String path)
      throws IOException, InterruptedException, BackstayException {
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
          ahead.isEmpty() ? Optional.empty() : reader.readLink(String.join("/", passed));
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
      throws IOException, InterruptedException, BackstayException {
    FileSystemReader reader = reader(partition);
    try {
      return reader.list(path, entriesMax);
    } catch (SevenZipReader.UnreadableException e) {
      if (!isExt(partition)) throw e;
      repair(partition);
    }
    try {
      return reader(partition).list(path, entriesMax);
    } catch (SevenZipReader.UnreadableException e) {
      return moveToAppliance(partition).list(path, entriesMax);
    }
  }

  /** 7-Zip also rejects some intact file systems, such as one with old data in unused inodes. */
  private FileSystemReader moveToAppliance(Partition partition)
      throws IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      // e2fsck wrote through the partition's own file, so the cache of the whole disk is stale.
      programRunner.run("dd", "if=" + disk, "iflag=nocache", "count=0");
      readers.put(partition, ApplianceFileReader.of(appliance, partition));
      return readers.get(partition);
    }
  }

  private void repair(Partition partition)
      throws IOException, InterruptedException, BackstayException {
    try (var _ = lock.acquireInterruptibly()) {
      if (!checked.add(partition)) return;
      repaired.add(partition);
      if (sandbox.run(_ -> {}, "e2fsck", "-f", "-y", file(partition).toString()).code() == 0)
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
                .formatted(
                    partition.description(), partition.type().orElse("no recognised file system")))
        .collect(Collectors.joining(", "));
  }

  @Override
  public Optional<String> copyFileTree(Partition partition, String path, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    try (Closeable _ = appliance.pin()) {
      FileSystemReader reader = reader(partition);
      if (!(reader instanceof SevenZipReader sevenZip)) return reader.copyFileTree(path, sink);
      List<String> sparse = sevenZip.findOverlySparseFiles(path);
      if (sparse.isEmpty()) return reader.copyFileTree(path, sink);
      if (sparse.contains(path)) {
        boolean canMount =
            appliance.isInstalled()
                && ApplianceFileReader.TYPES.contains(partition.type().orElseThrow());
        return (canMount ? moveToAppliance(partition) : reader).copyFileTree(path, sink);
      }
      // The other files must not have to wait for an appliance.
      return Optional.of(
          "these files were skipped because of their huge holes: %s. Copy them one by one%s"
              .formatted(
                  Names.formatFirstFew(sparse),
                  sevenZip.copyFileTree(path, sparse, sink).map(". %s"::formatted).orElse("")));
    }
  }

  private FileSystemReader reader(Partition partition)
      throws IOException, InterruptedException, BackstayException {
    if (!offsets.containsKey(partition)) return inner.orElseThrow().get(partition);
    try (var _ = lock.acquireInterruptibly()) {
      if (!readers.containsKey(partition)) readers.put(partition, prepare(partition));
      return readers.get(partition);
    }
  }

  private FileSystemReader prepare(Partition partition)
      throws IOException, InterruptedException, BackstayException {
    if (!SevenZipReader.TYPES.contains(partition.type().orElseThrow())
        || (isExt(partition) && !ExtFeatures.of(file(partition)).isReadableBySevenZip()))
      return ApplianceFileReader.of(appliance, partition);
    if (isExt(partition)) replayJournal(partition);
    String program = programRunner.isInstalled("7zz") ? "7zz" : "7z";
    programRunner.requireInstalled(SevenZipReader.PACKAGE, program);
    return new SevenZipReader(sandbox, program, file(partition));
  }

  private Path file(Partition partition)
      throws IOException, InterruptedException, BackstayException {
    if (partition.name().equals(Partition.WHOLE_DISK)) return disk;
    Path known = parts.get(partition);
    if (known != null) return known;
    Path file =
        export.mountRange("p" + partition.name(), offsets.get(partition), partition.sizeBytes());
    parts.put(partition, file);
    return file;
  }

  /**
   * Replays the journal, which contains the newest changes if the guest was running. The changes go
   * to the export's file, not to the point. If that fails, the file system counts as damaged.
   */
  private void replayJournal(Partition partition)
      throws IOException, InterruptedException, BackstayException {
    programRunner.requireInstalled("e2fsprogs", "e2fsck");
    Path file = file(partition);
    boolean isDirty = ExtFeatures.of(file).needsRecovery();
    int exit = sandbox.run(_ -> {}, "e2fsck", "-y", "-E", "journal_only", file.toString()).code();
    if (isDirty && (exit != 0 || ExtFeatures.of(file).needsRecovery())) {
      repair(partition);
      repaired.add(partition); // The newest changes may be lost.
    }
  }

  @Override
  public boolean wasFileSystemRepaired(Partition partition) {
    return repaired.contains(partition);
  }

  @Override
  public void close() throws IOException {
    try (export;
        appliance) {
      sandbox.killAll();
    }
  }
}
