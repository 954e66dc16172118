package io.backstay.vm;

import io.backstay.hook.CleanupProcess;
import io.backstay.model.VmInfo;
import io.backstay.nbd.NbdConnector;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.Env;
import io.backstay.platform.FrozenDisk.ChangedExtents;
import io.backstay.platform.FrozenDisk.Consistency;
import io.backstay.vm.VirtualMachine.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of a running virtual machine. QEMU preserves their state at the backup moment: before
 * the guest first overwrites a block, the old data is copied to a scratch file. The disks are read
 * over NBD.
 *
 * <p><b>The guest comes first.</b> A guard process keeps the {@link BackupScratchFiles} space ahead
 * of the guest, and cleans everything up as soon as this process dies.
 */
final class RunningVmDisks implements FrozenDiskSet {
  private static final Logger LOG = LoggerFactory.getLogger(RunningVmDisks.class);

  /** Before this version, QEMU with iothreads crashes when an NBD client disconnects. */
  private static final int IO_THREADS_SINCE = 10;

  /** Kept short, because a socket path is limited to 107 characters. */
  private static final int SOCKET_ID_CHARACTERS = 4;

  /**
   * Guard script. After a first line of input, it watches the scratch space. When its input is
   * closed, or after two days, or when that space runs out, it aborts the backup job, waits for the
   * job to stop and removes the files, even if its parent has died. It aborts only jobs marked as
   * ours: at startup, any job left by a dead process; later, its own job. Before an abort, it waits
   * for a handshake to end (see {@link QemuNbdConnector}). If its parent is frozen in one, it kills
   * the parent, which the supervisor then restarts.
   */
  private static final String GUARD =
      BackupScratchFiles.KEEP_AHEAD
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

  private final VirtualMachine vm;
  private final NbdConnector nbdEndpoint;
  private final BackupScratchFiles scratch;
  private final VmSettingsStore settings;
  private final CleanupProcess guard;
  private final DirtyBitmapTracker bitmaps;
  private final String id;
  private Consistency consistency = Consistency.CRASH_CONSISTENT;
  private Optional<String> shortage = Optional.empty();

  /** The disks that have become a point, or never will. */
  private final Set<String> settled = ConcurrentHashMap.newKeySet();

  private volatile boolean isAbandoned;

  private RunningVmDisks(
      VirtualMachine vm,
      NbdConnector nbdConnector,
      BackupScratchFiles scratch,
      VmSettingsStore settings,
      CleanupProcess guard,
      DirtyBitmapTracker bitmaps,
      String id) {
    this.vm = vm;
    this.nbdEndpoint = nbdConnector;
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
  static RunningVmDisks freeze(
      Libvirt libvirt,
      VmSettingsStore settings,
      String owner,
      VirtualMachine vm,
      List<String> targets,
      String id,
      Env env)
      throws IOException {
    requireSafe(libvirt, vm, targets);
    BackupScratchFiles scratch =
        new BackupScratchFiles(libvirt, settings.get(), vm, targets, owner, id);
    // Use a new name for each cut: the guard of a killed process may still delete its old socket.
    Path socket =
        libvirt
            .vmDirectory(vm.uuid())
            .resolve("backstay-%s.nbd".formatted(id.substring(0, SOCKET_ID_CHARACTERS)));
    List<String> arguments =
        new ArrayList<>(
            List.of(
                libvirt.tools().resolveExecutable(Libvirt.PROGRAM),
                vm.uuid(),
                "backstay-" + owner,
                id,
                socket.toString(),
                scratch.handshakeFlagFile().toString()));
    arguments.addAll(scratch.cleanupProcessArguments());
    CleanupProcess guard = CleanupProcess.start(libvirt.tools(), GUARD, arguments);
    DirtyBitmapTracker bitmaps = new DirtyBitmapTracker(libvirt, vm, owner);
    RunningVmDisks disks =
        new RunningVmDisks(
            vm,
            new QemuNbdConnector(socket, scratch.handshakeFlagFile(), env),
            scratch,
            settings,
            guard,
            bitmaps,
            id);
    try {
      Optional<String> noSpace = scratch.create();
      if (noSpace.isPresent()) throw disks.outOfSpaceError(noSpace.get());
      guard.sendLine("watch");
      bitmaps.startTracking(id, targets);
      try {
        if (GuestQuiesce.beginBackup(libvirt, vm, disks.backupXml(socket)))
          disks.consistency = Consistency.COMPLETE;
      } finally {
        disks.requireValid(); // A shortage is the better explanation of any failure.
      }
    } catch (IOException | RuntimeException e) {
      targets.forEach(disks::onAbandoned);
      disks.release();
      throw e;
    }
    LOG.info("{} of VM {} frozen", targets, vm.name());
    return disks;
  }

  static void requireSafe(Libvirt libvirt, VirtualMachine vm, Collection<String> targets)
      throws IOException {
    if (vm.disks().stream()
        .noneMatch(disk -> disk.hasIoThread() && targets.contains(disk.target()))) return;
    Optional<CannotFreezeException> danger = checkIoThreadBug(vm, libvirt.qemuVersion());
    if (danger.isPresent()) throw danger.get();
  }

  /**
   * Old versions of QEMU crash during the backup of a disk that uses an iothread. Returns the error
   * to report for such a disk, or empty if this version is safe.
   */
  static Optional<CannotFreezeException> checkIoThreadBug(VirtualMachine vm, int version) {
    if (version >= IO_THREADS_SINCE) return Optional.empty();
    return Optional.of(
        new CannotFreezeException(
            "QEMU %d would crash because the disks of %s use iothreads"
                .formatted(version, vm.name()),
            "use QEMU %d or later, or remove 'iothread' from the disks with 'virsh edit %s'"
                .formatted(IO_THREADS_SINCE, vm.name())));
  }

  /** Records the first shortage of this cut, so that {@code doctor} can report repeated ones. */
  private CannotFreezeException outOfSpaceError(String reason) throws IOException {
    if (shortage.isEmpty()) {
      shortage = Optional.of(reason);
      // Otherwise, repeated failures would push out the bitmap of the last point.
      scratch.files().keySet().forEach(this::onAbandoned);
      var found = new VmInfo.ScratchShortage(1, scratch.describeLocation(), scratch.neededBytes());
      settings.update(all ->
          all.shortages()
              .merge(
                  vm.uuid(),
                  found,
                  (before, _) ->
                      new VmInfo.ScratchShortage(
                          before.failures() + 1, found.directory(), found.neededBytes())));
    }
    return new CannotFreezeException(
        "the backup of %s was stopped to protect the guest: it needs scratch space in %s for the blocks that the guest overwrites, and %s"
            .formatted(vm.name(), scratch.describeLocation(), shortage.get()),
        "back up at a quieter time, or provide more space: backstay vm add %s --scratch DIR --scratch-limit SIZE"
            .formatted(vm.name()));
  }

  private String backupXml(Path socket) {
    StringBuilder disks = new StringBuilder();
    Map<String, Path> files = scratch.files();
    for (Disk disk : vm.disks()) {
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
  public NbdConnector nbdEndpoint(String target) {
    return nbdEndpoint;
  }

  /**
   * QEMU stops serving the disks if it cannot preserve their state, so this only finds the cause.
   */
  @Override
  public void requireValid() throws IOException {
    Optional<String> reason = shortage.isPresent() ? shortage : guard.pollLine();
    if (reason.isPresent()) throw outOfSpaceError(reason.get());
  }

  @Override
  public Consistency consistency() {
    return consistency;
  }

  @Override
  public Optional<ChangedExtents> changesSince(String earlier, String target) {
    return bitmaps.changesSince(earlier, target, nbdEndpoint);
  }

  @Override
  public void onCommitted(String target) {
    bitmaps.onCommitted(target);
    settled.add(target);
    if (isAbandoned || !settled.containsAll(scratch.files().keySet())) return;
    try {
      settings.update(all -> all.shortages().remove(vm.uuid()));
    } catch (IOException e) {
      LOG.warn("an earlier shortage of scratch space is still reported for {}", vm.name(), e);
    }
  }

  @Override
  public void onAbandoned(String target) {
    isAbandoned = true;
    if (settled.add(target)) bitmaps.onAbandoned(id, target);
  }

  @Override
  public void release() {
    bitmaps.release();
    guard.triggerCleanupAndWait();
    LOG.info("{} of VM {} released", scratch.files().keySet(), vm.name());
  }
}
