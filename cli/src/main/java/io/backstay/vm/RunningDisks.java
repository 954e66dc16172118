package io.backstay.vm;

import io.backstay.group.OwnDirectory;
import io.backstay.hook.GuardProcess;
import io.backstay.model.RefusedException;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.FrozenDisk.Changes;
import io.backstay.seam.FrozenDisk.Consistency;
import io.backstay.vm.VirtualMachine.Disk;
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
 * The disks of a running virtual machine (rule V1). QEMU keeps the moment: before the guest
 * overwrites a block for the first time, the old one goes to a scratch file. The disks are read
 * over NBD.
 *
 * <p><b>The guest comes first (rule V5).</b> If a scratch file could not grow, the guest would stop
 * at its next write. So each one has all the space that it may need before the moment is taken. And
 * a process beside this one ends everything as soon as this one is dead.
 */
final class RunningDisks implements FrozenDisks {
  private static final Logger LOG = LoggerFactory.getLogger(RunningDisks.class);

  /** With iothreads, an older QEMU dies when a client of its NBD server disconnects. */
  private static final int IO_THREADS_SINCE = 10;

  /** Of a scratch file, beside the data: tables of the qcow2 format. */
  private static final long TABLES_BYTES = 4 << 20;

  private static final int TABLES_PART = 1000;

  /** The path of a socket has at most 107 characters. */
  private static final int SOCKET_ID_CHARACTERS = 4;

  /** Where libvirt keeps disks. */
  private static final Path IMAGES = Path.of("/var/lib/libvirt/images");

  /**
   * Ends the job, waits until it is gone, and removes the files when its input ends or after two
   * days, whatever has become of the process that started it. Ends only a job that has one of our
   * marks in its description: first one that a dead process has left, later its own.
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
   * Takes the moment.
   *
   * @param owner the same for each process of this server, and for no other
   * @param id of the moment
   * @throws CannotFreezeException where the guest would be in danger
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
    // The guard of a killed process may still remove the socket of its own moment.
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
          "QEMU %d would crash: the disks of %s have iothreads".formatted(version, machine.name()),
          "use QEMU %d or later, or remove 'iothread' from the disks with 'virsh edit %s'"
              .formatted(IO_THREADS_SINCE, machine.name()));
  }

  /**
   * Beside the disk, if no other user can write there. Otherwise he could put a link in the place
   * of the new file, and we would overwrite what it leads to (rule U5).
   *
   * @param source file or device of the disk
   * @param images used instead; QEMU can write there, too
   */
  static Path directory(Optional<String> source, Path images) throws IOException {
    Optional<Path> beside =
        source.map(Path::of).filter(path -> !path.startsWith("/dev")).map(Path::getParent);
    if (beside.isPresent() && foreign(beside.get()).isEmpty()) return beside.get();
    Optional<String> found =
        Files.isDirectory(images) ? foreign(images) : Optional.of(images + " does not exist");
    if (found.isEmpty()) return images;
    throw new CannotFreezeException(
        "no safe place for what the guest overwrites during the backup: " + found.get(),
        "let only the user of the storage write in " + images + ", or beside the disk");
  }

  /** How another user could exchange files in a directory; empty if nobody can. */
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
        "%s has no room for %d bytes, which the guest may overwrite during the backup"
            .formatted(file.getParent(), reserved),
        "free some space there; only a part of it is written, and all is free again afterwards");
  }

  /** Of a cut whose process and guard were killed. */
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

  /** QEMU does not show them if it cannot keep the moment. */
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
