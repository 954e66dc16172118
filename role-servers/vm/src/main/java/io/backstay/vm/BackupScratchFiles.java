package io.backstay.vm;

import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.model.BackstayException;
import io.backstay.model.VmDisk;
import io.backstay.platform.CannotFreezeException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The files in which QEMU keeps the blocks that a guest overwrites during a backup.
 *
 * <p><b>The guest comes first.</b> If such a file could not grow, the guest would be paused at its
 * next write. So space is allocated ahead of its use, where no other program can take it. The guard
 * process does this, because it keeps working if this process hangs. It ends the backup when it
 * cannot stay ahead: at the limit, or when the file system's reserve would be touched.
 *
 * <p><b>The reserve</b> is half of the space that was free at the start, and at most 16 GiB. It is
 * there for thin disks that grow. If half of the reserve goes too, the guard ends the backup to
 * release what it holds.
 */
final class BackupScratchFiles {
  /** libvirt's default directory for disk images. */
  static final Path IMAGES = Path.of("/var/lib/libvirt/images");

  /** File systems that cannot allocate space beyond the end of a file. */
  private static final Pattern WITHOUT_FALLOCATE = Pattern.compile("zfs|nfs4?|cifs|smb3|ceph");

  private static final long RESERVE_BYTES_MAX = 16L << 30;

  /** Half of this lasts for one second of a very fast guest; the guard needs much less. */
  private static final long AHEAD_BYTES_MAX = 2L << 30;

  private static final long AHEAD_BYTES_MIN = 4 << 20;

  /** Space for the qcow2 tables of a scratch file, in addition to its data. */
  private static final long TABLES_BYTES = 4 << 20;

  private static final int TABLES_PART = 1000;

  /**
   * A shell function for the guard. It allocates ahead, and fails with a reason if that is not
   * possible. Its arguments are {@link #cleanupProcessArguments}. A qcow2 file grows only at its
   * end, so its length is the space in use.
   */
  static final String KEEP_AHEAD =
      """
      keep_ahead() {
        ahead=$1 limit=$2 total=0
        shift 2
        files=$(($# / 3))
        while [ $# -gt 0 ]; do
          file=$1 most=$2 reserve=$3
          shift 3
          sizes=$(stat -c 'used=%s have=$((%b * %B))' -- "$file" && stat -f -c 'free=$((%a * %S))' -- "$file") ||
            { echo "its scratch file was deleted"; return 1; }
          eval "$sizes"
          total=$((total + used))
          [ $((total + files * ahead)) -le $limit ] || { echo "it reached its limit"; return 1; }
          [ $free -ge $((reserve / 2)) ] || { echo "the file system is nearly full"; return 1; }
          want=$((used + ahead < most ? used + ahead : most))
          [ $have -lt $want ] && [ $((have - used)) -lt $((ahead * 7 / 8)) ] || continue
          [ $((free - want + have)) -ge $reserve ] && fallocate --keep-size --length $want -- "$file" && continue
          [ $((have - used)) -ge $((ahead / 2)) ] || { echo "the file system has no more room for it"; return 1; }
        done
      }
      """;

  /**
   * @param maxBytes its size if the guest overwrites the whole disk
   */
  private record DiskScratch(Path file, long diskBytes, long maxBytes, long reserveBytes) {}

  private final Libvirt libvirt;
  private final VirtualMachine vm;
  private final String stem;
  private final Map<String, DiskScratch> parts = new TreeMap<>();
  private final long limitBytes;
  private final long aheadBytes;

  /**
   * Chooses the files and sizes. Creates nothing.
   *
   * @param owner identifies this server; the same for all of its processes
   * @param id id of the backup moment
   */
  BackupScratchFiles(
      Libvirt libvirt,
      VmSettingsStore.SelectionsAndOutcomes settings,
      VirtualMachine vm,
      List<String> targets,
      String owner,
      String id)
      throws IOException {
    this.libvirt = libvirt;
    this.vm = vm;
    this.stem = ".backstay-%s-%s-".formatted(owner, vm.uuid());
    Optional<Path> chosen =
        settings
            .effectiveSetting(vm.uuid(), VmSettingsStore.BackupSelection::scratch)
            .map(Path::of);
    if (chosen.isPresent()) requireSafeDirectory(chosen.get());
    long space = Long.MAX_VALUE;
    for (String target : targets) {
      Path directory =
          chosen.isPresent() ? chosen.get() : defaultDirectory(vm.disk(target).orElseThrow());
      deleteLeftovers(directory);
      long bytes = libvirt.diskSize(new VmDisk(vm.uuid(), target)).orElse(0L);
      long free = Files.getFileStore(directory).getUsableSpace();
      long reserve = Math.min(free / 2, RESERVE_BYTES_MAX);
      Path file = directory.resolve("%s%s-%s.scratch".formatted(stem, id, target));
      parts.put(target, new DiskScratch(file, bytes, withTables(bytes), reserve));
      space = Math.min(space, free - reserve);
    }
    // A limit that the disks cannot exceed must not end the backup early.
    long most = parts.values().stream().mapToLong(DiskScratch::maxBytes).sum();
    this.limitBytes =
        settings
            .effectiveSetting(vm.uuid(), VmSettingsStore.BackupSelection::scratchBytesMax)
            .filter(limit -> limit < most)
            .orElse(Long.MAX_VALUE);
    // What is allocated ahead counts toward the limit, so it takes only a quarter of it.
    this.aheadBytes =
        Math.min(AHEAD_BYTES_MAX, Math.min(space / 2, limitBytes / 4) / targets.size());
  }

  private Path defaultDirectory(VirtualMachine.Disk disk) throws IOException {
    Path beside = directory(libvirt.diskPathIfKnown(disk), IMAGES);
    boolean canAllocate = !WITHOUT_FALLOCATE.matcher(Files.getFileStore(beside).type()).matches();
    return canAllocate ? beside : directory(Optional.empty(), IMAGES);
  }

  private static long withTables(long bytes) {
    return bytes + bytes / TABLES_PART + TABLES_BYTES;
  }

  /**
   * The disk's directory, provided that no other user can write to it. Otherwise that user could
   * replace our new file with a link, and we would overwrite the link's target.
   *
   * @param source file or device of the disk
   * @param images the fallback directory, which QEMU can also write to
   */
  static Path directory(Optional<String> source, Path images) throws IOException {
    Optional<Path> beside =
        source.map(Path::of).filter(path -> !path.startsWith("/dev")).map(Path::getParent);
    if (beside.isPresent() && unsafeReason(beside.get()).isEmpty()) return beside.get();
    requireSafeDirectory(images);
    return images;
  }

  private static void requireSafeDirectory(Path directory) throws IOException {
    Optional<String> found = unsafeReason(directory);
    if (found.isEmpty()) return;
    throw new CannotFreezeException(
        "no safe place to keep the data that the guest overwrites during the backup: "
            + found.get(),
        "choose a directory that only the storage server's account can write to: backstay vm add VM --scratch DIR");
  }

  /** Explains why new files are not safe in the directory; empty if they are. */
  static Optional<String> unsafeReason(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) return Optional.of(directory + " does not exist");
    try {
      DirectoryOwnerCheck.requireSecure(directory);
      return Optional.empty();
    } catch (BackstayException e) {
      return Optional.of(e.error().found());
    }
  }

  /** Deletes files left by a cut whose process and guard were both killed. */
  private void deleteLeftovers(Path directory) throws IOException {
    try (var left = Files.newDirectoryStream(directory, stem + "*.scratch")) {
      for (Path path : left) Files.deleteIfExists(path);
    }
  }

  /**
   * See {@link QemuNbdConnector}. It is named like a scratch file, so that it is cleaned up too.
   */
  Path handshakeFlagFile() {
    return Path.of(parts.values().iterator().next().file() + ".handshake.scratch");
  }

  /** The files, by target. */
  Map<String, Path> files() {
    Map<String, Path> files = new TreeMap<>();
    parts.forEach((target, diskScratch) -> files.put(target, diskScratch.file()));
    return files;
  }

  /** Bytes ahead, the limit, and then for each disk: file, largest size, reserve. */
  List<String> cleanupProcessArguments() {
    Stream<Object> diskArguments =
        parts.values().stream()
            .flatMap(diskScratch ->
                Stream.of(diskScratch.file(), diskScratch.maxBytes(), diskScratch.reserveBytes()));
    return Stream.concat(Stream.of(aheadBytes, limitBytes), diskArguments)
        .map(String::valueOf)
        .toList();
  }

  /**
   * Creates the files with their first step of space.
   *
   * @return why that is not possible; empty on success
   */
  Optional<String> create() throws IOException {
    if (aheadBytes < AHEAD_BYTES_MIN) return Optional.of("there is too little room to begin");
    for (DiskScratch diskScratch : parts.values()) {
      String file = diskScratch.file().toString();
      Files.createFile(
          diskScratch.file(),
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
      libvirt.runProgram(
          "qemu-img", "create", "-q", "-f", "qcow2", file, Long.toString(diskScratch.diskBytes()));
      try {
        allocate(libvirt, diskScratch.file(), Math.min(diskScratch.maxBytes(), aheadBytes));
      } catch (IOException e) {
        return Optional.of("its space cannot be allocated in advance there: " + e.getMessage());
      }
    }
    return Optional.empty();
  }

  static void allocate(Libvirt libvirt, Path file, long bytes) throws IOException {
    libvirt.runProgram(
        "fallocate", "--keep-size", "--length", Long.toString(bytes), file.toString());
  }

  /** The directories of the files, for people. */
  String describeLocation() {
    return parts.values().stream()
        .map(diskScratch -> diskScratch.file().getParent().toString())
        .distinct()
        .collect(Collectors.joining(" and "));
  }

  /** The space that always suffices. Only data counts, because QEMU does not copy holes. */
  long neededBytes() {
    long needed = 0;
    for (Map.Entry<String, DiskScratch> entry : parts.entrySet()) {
      long size = entry.getValue().diskBytes();
      long data = dataBytes(vm.disk(entry.getKey()).orElseThrow()).orElse(size);
      needed += Math.min(data, size) + withTables(size) - size;
    }
    return needed + Math.min(needed, AHEAD_BYTES_MAX * parts.size());
  }

  private Optional<Long> dataBytes(VirtualMachine.Disk disk) {
    try (BackingChain image = BackingChain.open(libvirt, vm, disk)) {
      String measured =
          libvirt.runProgram(
              "qemu-img", "measure", "--output=json", "-O", "qcow2", image.qemuFilename());
      return Optional.of(Cbor.jsonMapper().readTree(measured).path("required").asLong());
    } catch (IOException e) {
      return Optional.empty(); // for example, a network disk
    }
  }
}
