package io.backstay.host.file;

import io.backstay.archive.files.FileSystems;
import io.backstay.archive.files.FileSystems.Found;
import io.backstay.device.Tools;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.files.Partition;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/** The file systems of a point that is served over NBD. */
final class PointFiles implements FileSystems.Disk {
  /** Linux's limit on symbolic links in one path; it prevents endless loops. */
  private static final int LINKS_MAX = 40;

  private final Tools tools;
  private final UnprivilegedUser sandboxUser;
  private final MountedExport shown;
  private final Path disk;
  private final List<Partition> partitions;
  private final Set<Partition> repaired = ConcurrentHashMap.newKeySet();

  /** Held while a reader is prepared, which may write to the file system. */
  private final Guard lock = new Guard();

  private final Map<Partition, Path> parts = new HashMap<>();
  private final Map<Partition, FileSystemReader> readers = new HashMap<>();

  private PointFiles(
      Tools tools,
      UnprivilegedUser sandboxUser,
      MountedExport shown,
      Path disk,
      List<Partition> partitions) {
    this.tools = tools;
    this.sandboxUser = sandboxUser;
    this.shown = shown;
    this.disk = disk;
    this.partitions = partitions;
  }

  static PointFiles of(Tools tools, UnprivilegedUser sandboxUser, MountedExport shown)
      throws IOException, InterruptedException, RefusedException {

    try {
      Path disk = shown.whole();
      List<Partition> partitions = new Partitions(sandboxUser, disk).all();
      return new PointFiles(tools, sandboxUser, shown, disk, partitions);
    } catch (IOException | InterruptedException | RefusedException | RuntimeException e) {
      shown.close();
      throw e;
    }
  }

  @Override
  public List<Partition> partitions() {
    return partitions;
  }

  @Override
  public List<Partition> readable() {
    return partitions.stream()
        .filter(partition ->
            partition
                .type()
                .filter(type -> SevenZip.TYPES.contains(type) || type.equals(Xfs.TYPE))
                .isPresent())
        .toList();
  }

  @Override
  public Found find(String path, Integer wanted)
      throws IOException, InterruptedException, RefusedException {
    List<Found> found = new ArrayList<>();
    List<String> troubles = new ArrayList<>();
    List<Partition> searched =
        readable().stream().filter(one -> wanted == null || one.number() == wanted).toList();
    for (Partition partition : searched) {
      try {
        lookUp(partition, path).ifPresent(found::add);
      } catch (IOException e) {
        troubles.add("partition %d: %s".formatted(partition.number(), e.getMessage()));
      } catch (RefusedException e) {
        if (searched.size() == 1) throw e;
        troubles.add(
            "partition %d: %s; %s"
                .formatted(partition.number(), e.refusal().message(), e.refusal().next()));
      }
    }
    if (found.size() == 1 && troubles.isEmpty()) return found.getFirst();
    String attempted = "find /%s in the restore point".formatted(path);
    if (found.size() > 1)
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "several partitions contain this path")
              .attempted(attempted)
              .found(
                  found.stream()
                      .map(each -> "partition %d".formatted(each.partition().number()))
                      .collect(Collectors.joining(", ")))
              .next("choose one with --partition N"));
    if (found.size() == 1)
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "an unreadable partition may also contain this path")
              .attempted(attempted)
              .found(String.join(System.lineSeparator(), troubles))
              .next(
                  "to use the partition where the path was found, add --partition "
                      + found.getFirst().partition().number()));
    if (searched.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.UNSUPPORTED, "no readable file system was found")
              .attempted(attempted)
              .found(describe(partitions))
              .next("export the point, and use the file system's own tools: backstay export"));
    throw new RefusedException(
        Refusal.of(
                troubles.isEmpty() ? RefusalCode.NOT_FOUND : RefusalCode.CORRUPT,
                "the path was not found")
            .attempted(attempted)
            .found(
                troubles.isEmpty()
                    ? "not in " + describe(searched)
                    : String.join(System.lineSeparator(), troubles))
            .next("to list the contents: backstay file list NAME"));
  }

  /**
   * Follows symbolic links in the directory components of a path, as the guest would, but never
   * leaves the partition. A link in the last component is returned, not followed.
   */
  private Optional<Found> lookUp(Partition partition, String path)
      throws IOException, InterruptedException, RefusedException {
    Optional<List<FileEntry>> entries = list(partition, path);
    if (entries.isPresent()) return Optional.of(new Found(partition, path, entries.get()));
    Deque<String> ahead = new ArrayDeque<>(List.of(path.split("/")));
    List<String> passed = new ArrayList<>();
    for (int links = 0; links <= LINKS_MAX && !ahead.isEmpty(); ) {
      String name = ahead.removeFirst();
      if (name.isEmpty() || name.equals(".")) continue;
      if (name.equals("..")) {
        if (!passed.isEmpty()) passed.removeLast();
        continue;
      }
      passed.add(name);
      String at = String.join("/", passed);
      entries = list(partition, at);
      if (entries.isEmpty() || ahead.isEmpty())
        return entries.map(fileEntry -> new Found(partition, at, fileEntry));
      Optional<String> link =
          entries.get().stream()
              .filter(entry -> entry.path().equals(at))
              .flatMap(entry -> entry.link().stream())
              .findFirst();
      if (link.isEmpty()) continue;
      links++;
      passed.removeLast();
      if (link.get().startsWith("/")) passed.clear();
      List.of(link.get().split("/")).reversed().forEach(ahead::addFirst);
    }
    return Optional.empty();
  }

  /** Repairs a damaged file system if possible. Only the export changes, not the point. */
  private Optional<List<FileEntry>> list(Partition partition, String path)
      throws IOException, InterruptedException, RefusedException {
    FileSystemReader reader = reader(partition);
    try {
      return reader.list(path);
    } catch (SevenZip.UnreadableException e) {
      if (!isExt(partition)) throw e;
      try (var _ = lock.holdInterruptibly()) {
        if (repaired.add(partition))
          sandboxUser.run(_ -> {}, "e2fsck", "-f", "-y", file(partition).toString());
      }
      return reader.list(path);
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
                    partition.isWholeDisk() ? "the whole disk" : "partition " + partition.number(),
                    partition.type().orElse("no recognised file system")))
        .collect(Collectors.joining(", "));
  }

  @Override
  public Optional<String> copy(Partition partition, String path, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    return reader(partition).copy(path, sink);
  }

  private FileSystemReader reader(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    try (var _ = lock.holdInterruptibly()) {
      return prepare(partition);
    }
  }

  private FileSystemReader prepare(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    FileSystemReader known = readers.get(partition);
    if (known != null) return known;
    Path file = file(partition);
    FileSystemReader reader;
    if (partition.type().equals(Optional.of(Xfs.TYPE))) {
      tools.require(Xfs.PACKAGE, "xfs_db", "xfs_logprint");
      reader = Xfs.open(sandboxUser, file);
    } else {
      if (isExt(partition)) replayJournal(file);
      String program = tools.has("7zz") ? "7zz" : "7z";
      tools.require(SevenZip.PACKAGE, program);
      reader = new SevenZip(sandboxUser, program, file);
    }
    readers.put(partition, reader);
    return reader;
  }

  private Path file(Partition partition)
      throws IOException, InterruptedException, RefusedException {
    if (partition.isWholeDisk()) return disk;
    Path known = parts.get(partition);
    if (known != null) return known;
    Path file = shown.part("p" + partition.number(), partition.offset(), partition.sizeBytes());
    parts.put(partition, file);
    return file;
  }

  /**
   * Replays the journal, which contains the newest changes if the guest was running. The changes go
   * to the export's file, not to the point.
   */
  private void replayJournal(Path file) throws IOException, InterruptedException, RefusedException {
    tools.require("e2fsprogs", "e2fsck");
    sandboxUser.run(_ -> {}, "e2fsck", "-y", "-E", "journal_only", file.toString());
  }

  @Override
  public boolean wasRepaired(Partition partition) {
    return repaired.contains(partition);
  }

  @Override
  public void close() throws IOException {
    sandboxUser.killAll();
    shown.close();
  }
}
