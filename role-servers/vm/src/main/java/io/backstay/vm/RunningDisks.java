package io.backstay.vm;

import io.backstay.hook.GuardProcess;
import io.backstay.model.MachineFacts;
import io.backstay.nbd.NbdEndpoint;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.FrozenDisk.Changes;
import io.backstay.seam.FrozenDisk.Consistency;
import io.backstay.seam.Time;
import io.backstay.vm.VirtualMachine.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of a running virtual machine (rule V1). QEMU preserves their state at the backup
 * moment: before the guest first overwrites a block, the old data is copied to a scratch file. The
 * disks are read over NBD.
 *
 * <p><b>The guest comes first (rule V5).</b> A guard process keeps the {@link Scratch} space ahead
 * of the guest, and cleans everything up as soon as this process dies.
 */
final class RunningDisks implements FrozenDisks {
  private static final Logger LOG = LoggerFactory.getLogger(RunningDisks.class);

  /** Before this version, QEMU with iothreads crashes when an NBD client disconnects. */
  private static final int IO_THREADS_SINCE = 10;

  /** Kept short, because a socket path is limited to 107 characters. */
  private static final int SOCKET_ID_CHARACTERS = 4;

  /**
   * Guard script. After a first line of input, it watches the scratch space. When its input is
   * closed, or after two days, or when that space runs out, it aborts the backup job, waits for the
   * job to stop and removes the files, even if its parent has died. It aborts only jobs marked as
   * ours: at startup, any job left by a dead process; later, its own job. Before an abort, it waits
   * for a handshake to end (see {@link QemuNbdEndpoint}). If its parent is frozen in one, it kills
   * the parent, which the supervisor then restarts.
   */
  private static final String GUARD =
      Scratch.KEEP_AHEAD
          + """
          trap '' HUP INT TERM PIPE
          virsh=$1 vm=$2 owner=$3 own=$4 socket=$5 handshake=$6
          shift 6
          end() {
            rm -f -- "$socket"
            for tenths in $(seq 600); do
              read -r _ _ _ parent _ </proc/$$/stat
              [ -e "$handshake" ] && [ "$parent" = $PPID ] || break
              [ $tenths -lt 200 ] || kill -KILL $PPID
              sleep 0.1
            done
            for _ in $(seq 300); do
              # Without the host name, libvirt did not answer: it may be starting again.
              case $(timeout -s KILL 20 "$virsh" "hostname; backup-dumpxml $vm") in
                *"$own"*) timeout -s KILL 20 "$virsh" domjobabort "$vm" >/dev/null ;; # it ends a little later
                ?*) break ;;
              esac
              sleep 0.2
            done
            shift 2
            while [ $# -gt 0 ]; do rm -f -- "$1"; shift 3; done
            rm -f -- "$socket" "$handshake"
          }
          if timeout -s KILL 20 "$virsh" backup-dumpxml "$vm" | grep -qF "$owner"; then
            timeout -s KILL 20 "$virsh" domjobabort "$vm" >/dev/null
          fi
          echo ready
          if read -r _; then
            exec 3<&0
            timeout -s KILL 2d cat <&3 >/dev/null &
            input=$!
            while kill -0 $input; do
              keep_ahead "$@" || { end "$@"; break; }
              sleep 0.1
            done
            wait $input
          fi
          end "$@"
          """;

  private final VirtualMachine machine;
  private final NbdEndpoint server;
  private final Scratch scratch;
  private final MachineSettings settings;
  private final GuardProcess guard;
  private final Bitmaps bitmaps;
  private final String id;
  private Consistency consistency = Consistency.AS_AFTER_A_CRASH;
  private Optional<String> shortage = Optional.empty();

  /** The disks that have become a point, or never will. */
  private final Set<String> settled = ConcurrentHashMap.newKeySet();

  private volatile boolean isAbandoned;

  private RunningDisks(
      VirtualMachine machine,
      NbdEndpoint server,
      Scratch scratch,
      MachineSettings settings,
      GuardProcess guard,
      Bitmaps bitmaps,
      String id) {
    this.machine = machine;
    this.server = server;
    this.scratch = scratch;
    this.settings = settings;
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
      Libvirt libvirt,
      MachineSettings settings,
      String owner,
      VirtualMachine machine,
      List<String> targets,
      String id,
      Time time)
      throws IOException {
    requireSafe(libvirt, machine, targets);
    Scratch scratch = new Scratch(libvirt, settings.get(), machine, targets, owner, id);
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
                socket.toString(),
                scratch.handshakeFlag().toString()));
    arguments.addAll(scratch.arguments());
    GuardProcess guard = GuardProcess.start(libvirt.tools(), GUARD, arguments);
    Bitmaps bitmaps = new Bitmaps(libvirt, machine, owner);
    RunningDisks disks =
        new RunningDisks(
            machine,
            new QemuNbdEndpoint(socket, scratch.handshakeFlag(), time),
            scratch,
            settings,
            guard,
            bitmaps,
            id);
    try {
      Optional<String> noRoom = scratch.create();
      if (noRoom.isPresent()) throw disks.ranOut(noRoom.get());
      guard.tell("watch");
      bitmaps.begin(id, targets);
      try {
        if (QuietMoment.take(libvirt, machine, disks.description(socket)))
          disks.consistency = Consistency.COMPLETE;
      } finally {
        disks.check(); // A shortage is the better explanation of any failure.
      }
    } catch (IOException | RuntimeException e) {
      targets.forEach(disks::abandoned);
      disks.end();
      throw e;
    }
    LOG.info("{} of VM {} frozen", targets, machine.name());
    return disks;
  }

  private static void requireSafe(Libvirt libvirt, VirtualMachine machine, List<String> targets)
      throws IOException {
    if (machine.disks().stream()
        .noneMatch(disk -> disk.hasIoThread() && targets.contains(disk.target()))) return;
    Optional<CannotFreezeException> danger = danger(machine, libvirt.qemuVersion());
    if (danger.isPresent()) throw danger.get();
  }

  /**
   * Old versions of QEMU crash during the backup of a disk that uses an iothread. Returns the error
   * to report for such a disk, or empty if this version is safe.
   */
  static Optional<CannotFreezeException> danger(VirtualMachine machine, int version) {
    if (version >= IO_THREADS_SINCE) return Optional.empty();
    return Optional.of(
        new CannotFreezeException(
            "QEMU %d would crash because the disks of %s use iothreads"
                .formatted(version, machine.name()),
            "use QEMU %d or later, or remove 'iothread' from the disks with 'virsh edit %s'"
                .formatted(IO_THREADS_SINCE, machine.name())));
  }

  /** Records the first shortage of this cut, so that {@code doctor} can report repeated ones. */
  private CannotFreezeException ranOut(String reason) throws IOException {
    if (shortage.isEmpty()) {
      shortage = Optional.of(reason);
      // Otherwise, repeated failures would push out the bitmap of the last point.
      scratch.files().keySet().forEach(this::abandoned);
      var found = new MachineFacts.ScratchShortage(1, scratch.place(), scratch.neededBytes());
      settings.update(all ->
          all.shortages()
              .merge(
                  machine.uuid(),
                  found,
                  (before, _) ->
                      new MachineFacts.ScratchShortage(
                          before.failures() + 1, found.directory(), found.neededBytes())));
    }
    return new CannotFreezeException(
        "the backup of %s was stopped to protect the guest: it needs scratch space in %s for the blocks that the guest overwrites, and %s"
            .formatted(machine.name(), scratch.place(), shortage.get()),
        "back up at a quieter time, or provide more space: backstay vm add %s --scratch DIR --scratch-limit SIZE"
            .formatted(machine.name()));
  }

  private String description(Path socket) {
    StringBuilder disks = new StringBuilder();
    Map<String, Path> files = scratch.files();
    for (Disk disk : machine.disks()) {
      String target = disk.target();
      disks.append(
          files.containsKey(target)
              ? """
              <disk name='%s' backup='yes' type='file' exportname='%s'>
                <driver type='qcow2'/><scratch file='%s'/>
              </disk>
              """
                  .formatted(target, target, escaped(files.get(target)))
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
  public NbdEndpoint server(String target) {
    return server;
  }

  /**
   * QEMU stops serving the disks if it cannot preserve their state, so this only finds the cause.
   */
  @Override
  public void check() throws IOException {
    Optional<String> reason = shortage.isPresent() ? shortage : guard.said();
    if (reason.isPresent()) throw ranOut(reason.get());
  }

  @Override
  public Consistency consistency() {
    return consistency;
  }

  @Override
  public Optional<Changes> since(String earlier, String target) {
    return bitmaps.since(earlier, target, server);
  }

  @Override
  public void committed(String target) {
    bitmaps.committed(target);
    settled.add(target);
    if (isAbandoned || !settled.containsAll(scratch.files().keySet())) return;
    try {
      settings.update(all -> all.shortages().remove(machine.uuid()));
    } catch (IOException e) {
      LOG.warn("an earlier shortage of scratch space is still reported for {}", machine.name(), e);
    }
  }

  @Override
  public void abandoned(String target) {
    isAbandoned = true;
    if (settled.add(target)) bitmaps.abandoned(id, target);
  }

  @Override
  public void end() {
    bitmaps.end();
    guard.end();
    LOG.info("{} of VM {} released", scratch.files().keySet(), machine.name());
  }
}
