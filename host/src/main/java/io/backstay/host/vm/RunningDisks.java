package io.backstay.host.vm;

import io.backstay.host.group.OwnDirectory;
import io.backstay.host.hook.GuardProcess;
import io.backstay.host.vm.VirtualMachine.Disk;
import io.backstay.model.RefusedException;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.FrozenDisk.Changes;
import io.backstay.seam.FrozenDisk.Consistency;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of a running virtual machine (rule V1). QEMU preserves their state at the backup
 * moment: before the guest first overwrites a block, the old data is copied to a scratch file. The
 * disks are read over NBD.
 *
 * <p><b>The guest comes first (rule V5).</b> If a scratch file could not grow, the guest would
 * stall at its next write, so all the space it may need is allocated in advance. A guard process
 * cleans everything up as soon as this process dies.
 */
final class RunningDisks implements FrozenDisks {
  private static final Logger LOG = LoggerFactory.getLogger(RunningDisks.class);

  /** Before this version, QEMU with iothreads crashes when an NBD client disconnects. */
  private static final int IO_THREADS_SINCE = 10;

  /** Space for the qcow2 tables of a scratch file, in addition to its data. */
  private static final long TABLES_BYTES = 4 << 20;

  private static final int TABLES_PART = 1000;

  /** Kept short, because a socket path is limited to 107 characters. */
  private static final int SOCKET_ID_CHARACTERS = 4;

  /** libvirt's default directory for disk images. */
  private static final Path IMAGES = Path.of("/var/lib/libvirt/images");

  /**
   * Guard script. When its input is closed, or after two days, it aborts the backup job, waits for
   * the job to stop and removes the files, even if its parent has died. It aborts only jobs marked
   * as ours: at startup, any job left by a dead process; later, its own job.
   */
  private static final String GUARD =
      """
      trap '' HUP INT TERM
      virsh=$1 vm=$2 owner=$3 own=$4
      shift 4
      if "$virsh" backup-dumpxml "$vm" | grep -qF "$owner"; then
        "$virsh" domjobabort "$vm" >/dev/null
      fi
      echo ready
      timeout -s KILL 2d cat >/dev/null
      for _ in $(seq 300); do
        # Without the host name, libvirt did not answer: it may be starting again.
        case $("$virsh" "hostname; backup-dumpxml $vm") in
          *"$own"*) "$virsh" domjobabort "$vm" >/dev/null ;; # it ends a little later
          ?*) break ;;
        esac
        sleep 0.2
      done
      rm -f -- "$@"
      """;

  private final VirtualMachine machine;
  private final Path socket;
  private final Map<String, Path> scratch;
  private final GuardProcess guard;
  private final Bitmaps bitmaps;
  private final String id;
  private Consistency consistency = Consistency.AS_AFTER_A_CRASH;

  private RunningDisks(
      VirtualMachine machine,
      Path socket,
      Map<String, Path> scratch,
      GuardProcess guard,
      Bitmaps bitmaps,
      String id) {
    this.machine = machine;
    this.socket = socket;
    this.scratch = scratch;
    this.guard = guard;
    this.bitmaps = bitmaps;
    this.id = id;
  }

  /**
   * Captures the disks at this moment.
   *
   * @param owner identifies this server; the same for all of its processes
   * @param id id of the backup moment
   * @throws CannotFreezeException if this would put the guest at risk
   */
  static RunningDisks freeze(
      Libvirt libvirt, String owner, VirtualMachine machine, List<String> targets, String id)
      throws IOException {
    requireSafe(libvirt, machine, targets);
    Map<String, Path> scratch = new TreeMap<>();
    for (String target : targets)
      scratch.put(
          target,
          directory(machine.disk(target).flatMap(Disk::source), IMAGES)
              .resolve(".backstay-%s-%s-%s.scratch".formatted(owner, id, target)));
    // Use a new name for each cut: the guard of a killed process may still delete its old socket.
    Path socket =
        libvirt
            .directory(machine.uuid())
            .resolve("backstay-%s.nbd".formatted(id.substring(0, SOCKET_ID_CHARACTERS)));
    List<String> arguments =
        new ArrayList<>(
            List.of(
                libvirt.tools().path(Libvirt.PROGRAM),
                machine.uuid(),
                "backstay-" + owner,
                id,
                socket.toString()));
    scratch.values().forEach(file -> arguments.add(file.toString()));
    GuardProcess guard = GuardProcess.start(libvirt.tools(), GUARD, arguments);
    Bitmaps bitmaps = new Bitmaps(libvirt, machine, owner);
    RunningDisks disks = new RunningDisks(machine, socket, scratch, guard, bitmaps, id);
    try {
      disks.reserve(libvirt, owner);
      bitmaps.begin(id, targets);
      if (QuietMoment.take(libvirt, machine, disks.description()))
        disks.consistency = Consistency.COMPLETE;
    } catch (IOException | RuntimeException e) {
      targets.forEach(disks::abandoned);
      disks.end();
      throw e;
    }
    LOG.info("{} of VM {} frozen", targets, machine.name());
    return disks;
  }

  static void requireSafe(Libvirt libvirt, VirtualMachine machine, List<String> targets)
      throws IOException {
    boolean hasIoThread =
        machine.disks().stream()
            .anyMatch(disk -> disk.hasIoThread() && targets.contains(disk.target()));
    int version = hasIoThread ? libvirt.qemuVersion() : IO_THREADS_SINCE;
    if (version < IO_THREADS_SINCE)
      throw new CannotFreezeException(
          "QEMU %d would crash because the disks of %s use iothreads"
              .formatted(version, machine.name()),
          "use QEMU %d or later, or remove 'iothread' from the disks with 'virsh edit %s'"
              .formatted(IO_THREADS_SINCE, machine.name()));
  }

  /**
   * The disk's directory, provided that no other user can write to it. Otherwise that user could
   * replace our new file with a link, and we would overwrite the link's target (rule U5).
   *
   * @param source file or device of the disk
   * @param images the fallback directory, which QEMU can also write to
   */
  static Path directory(Optional<String> source, Path images) throws IOException {
    Optional<Path> beside =
        source.map(Path::of).filter(path -> !path.startsWith("/dev")).map(Path::getParent);
    if (beside.isPresent() && foreign(beside.get()).isEmpty()) return beside.get();
    Optional<String> found =
        Files.isDirectory(images) ? foreign(images) : Optional.of(images + " does not exist");
    if (found.isEmpty()) return images;
    throw new CannotFreezeException(
        "no safe place to keep the data that the guest overwrites during the backup: "
            + found.get(),
        "make "
            + images
            + ", or the directory that contains the disk,"
            + " writable only by the storage server's account");
  }

  /** Explains how another user could replace files in the directory; empty if nobody can. */
  private static Optional<String> foreign(Path directory) throws IOException {
    try {
      OwnDirectory.require(directory);
      return Optional.empty();
    } catch (RefusedException e) {
      return Optional.of(e.refusal().found());
    }
  }

  private void reserve(Libvirt libvirt, String owner) throws IOException {
    for (Map.Entry<String, Path> one : scratch.entrySet()) {
      Path file = one.getValue();
      deleteLeft(file, owner);
      long bytes = libvirt.size(new VmDisk(machine.uuid(), one.getKey())).orElse(0L);
      long reserved = bytes + bytes / TABLES_PART + TABLES_BYTES;
      if (Files.getFileStore(file.getParent()).getUsableSpace() < reserved)
        throw noRoom(file, reserved);
      Files.createFile(
          file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
      libvirt.run("qemu-img", "create", "-q", "-f", "qcow2", file.toString(), Long.toString(bytes));
      try {
        libvirt.run(
            "fallocate", "--keep-size", "--length", Long.toString(reserved), file.toString());
      } catch (IOException e) {
        throw noRoom(file, reserved);
      }
    }
  }

  private static CannotFreezeException noRoom(Path file, long reserved) {
    return new CannotFreezeException(
        "%s does not have enough space for the %d bytes that the guest may overwrite during the backup"
            .formatted(file.getParent(), reserved),
        "free some space in that directory; the backup uses only part of the space and"
            + " releases it afterwards");
  }

  /** Deletes files left by a cut whose process and guard were both killed. */
  private static void deleteLeft(Path file, String owner) throws IOException {
    String target = file.toString().replaceAll(".*-", "");
    try (var left =
        Files.newDirectoryStream(file.getParent(), ".backstay-%s-*-%s".formatted(owner, target))) {
      for (Path one : left) Files.delete(one);
    }
  }

  private String description() {
    StringBuilder disks = new StringBuilder();
    for (Disk disk : machine.disks()) {
      String target = disk.target();
      disks.append(
          scratch.containsKey(target)
              ? """
              <disk name='%s' backup='yes' type='file' exportname='%s'>
                <driver type='qcow2'/><scratch file='%s'/>
              </disk>
              """
                  .formatted(target, target, escaped(scratch.get(target)))
              : "<disk name='%s' backup='no'/>%n".formatted(target));
    }
    return """
    <domainbackup mode='pull'>
      <server transport='unix' socket='%s'/>
      <disks>
      %s</disks>
    </domainbackup>
    """
        .formatted(escaped(socket), disks);
  }

  private static String escaped(Path path) {
    return path.toString().replace("&", "&amp;").replace("<", "&lt;").replace("'", "&apos;");
  }

  @Override
  public SocketAddress address(String target) {
    return UnixDomainSocketAddress.of(socket);
  }

  /** Nothing to check: QEMU stops serving the disks if it cannot preserve their state. */
  @Override
  public void check() {}

  @Override
  public Consistency consistency() {
    return consistency;
  }

  @Override
  public Optional<Changes> since(String earlier, String target) {
    return bitmaps.since(earlier, target, address(target));
  }

  @Override
  public void committed(String target) {
    bitmaps.committed(target);
  }

  @Override
  public void abandoned(String target) {
    bitmaps.abandoned(id, target);
  }

  @Override
  public void end() {
    bitmaps.end();
    guard.end();
    LOG.info("{} of VM {} released", scratch.keySet(), machine.name());
  }
}
