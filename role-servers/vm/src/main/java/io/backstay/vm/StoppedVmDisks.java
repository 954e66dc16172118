package io.backstay.vm;

import io.backstay.hook.CleanupProcess;
import io.backstay.nbd.NbdConnector;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.FrozenDisk.ChangedExtents;
import io.backstay.platform.FrozenDisk.Consistency;
import io.backstay.vm.VirtualMachine.Disk;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of a stopped virtual machine. They are read without a lock, so that the VM can be
 * started at any time. Starting the VM invalidates this view, and the backup then starts over on
 * the running VM.
 */
final class StoppedVmDisks implements FrozenDiskSet {
  private static final Logger LOG = LoggerFactory.getLogger(StoppedVmDisks.class);

  /** A script that serves the disks until its input is closed, even if its parent is killed. */
  private static final String GUARD =
      """
      trap '' HUP INT TERM
      directory=$1 nbd=$2
      end() { cat "$directory"/*.pid | xargs -r kill -KILL; rm -rf -- "$directory"; }
      shift 2
      while [ $# -gt 0 ]; do
        if ! "$nbd" --fork --pid-file="$directory/$1.pid" --socket="$directory/$1" \
            --object "secret,id=key,format=base64,file=$directory/$1.key" \
            --persistent --shared=0 --read-only --export-name="$1" "$2" 2>&1; then
          end
          exit 1
        fi
        shift 2
      done
      rm -f -- "$directory"/*.key
      echo ready
      timeout -s KILL 2d cat >/dev/null
      end
      """;

  private final Libvirt libvirt;
  private final DeviceProvider files;
  private final VirtualMachine vm;
  private final Path directory;
  private final CleanupProcess guard;
  private final Map<String, ChangeStamp> before;
  private final boolean wasShutDown;

  private StoppedVmDisks(
      Libvirt libvirt,
      DeviceProvider files,
      VirtualMachine vm,
      Path directory,
      CleanupProcess guard,
      Map<String, ChangeStamp> before,
      boolean wasShutDown) {
    this.libvirt = libvirt;
    this.files = files;
    this.vm = vm;
    this.directory = directory;
    this.guard = guard;
    this.before = before;
    this.wasShutDown = wasShutDown;
  }

  static StoppedVmDisks open(
      Libvirt libvirt, DeviceProvider files, VirtualMachine vm, List<String> targets)
      throws IOException {
    Map<String, BackingChain> images = new TreeMap<>();
    StoppedVmDisks disks;
    try {
      for (String target : targets)
        images.put(target, BackingChain.open(libvirt, vm, vm.disk(target).orElseThrow()));
      disks = serve(libvirt, files, vm, images);
    } finally {
      for (BackingChain image : images.values()) image.close();
    }
    try {
      disks.requireValid();
    } catch (IOException e) {
      disks.release();
      throw e;
    }
    LOG.info("reading {} of stopped VM {}", targets, vm.name());
    return disks;
  }

  private static StoppedVmDisks serve(
      Libvirt libvirt, DeviceProvider files, VirtualMachine vm, Map<String, BackingChain> images)
      throws IOException {
    Map<String, String> passphrases = new TreeMap<>();
    Map<String, ChangeStamp> before = new TreeMap<>();
    for (Map.Entry<String, BackingChain> image : images.entrySet()) {
      passphrases.put(
          image.getKey(), passphrase(libvirt, vm, vm.disk(image.getKey()).orElseThrow()));
      String source = image.getValue().imagePath();
      before.put(source, files.changeStamp(source));
    }
    boolean wasShutDown = libvirt.wasShutDown(vm.uuid());
    Path directory = Files.createTempDirectory("backstay-vm-");
    List<String> arguments =
        new ArrayList<>(
            List.of(directory.toString(), libvirt.tools().resolveExecutable("qemu-nbd")));
    for (Map.Entry<String, BackingChain> image : images.entrySet()) {
      Files.writeString(
          directory.resolve(image.getKey() + ".key"), passphrases.get(image.getKey()));
      arguments.addAll(List.of(image.getKey(), image.getValue().qemuFilename()));
    }
    CleanupProcess guard = CleanupProcess.start(libvirt.tools(), GUARD, arguments);
    return new StoppedVmDisks(libvirt, files, vm, directory, guard, before, wasShutDown);
  }

  /**
   * @throws CannotFreezeException if qemu-nbd could not read the bytes that the guest sees
   */
  static void requireReadable(Libvirt libvirt, VirtualMachine vm, Disk disk) throws IOException {
    BackingChain.open(libvirt, vm, disk).close();
    passphrase(libvirt, vm, disk);
  }

  /** In Base64; empty if the disk is not encrypted. */
  private static String passphrase(Libvirt libvirt, VirtualMachine vm, Disk disk)
      throws IOException {
    return disk.secret().isPresent() ? libvirt.passphrase(vm, disk.secret().get()) : "";
  }

  @Override
  public NbdConnector nbdEndpoint(String target) {
    return NbdConnector.of(UnixDomainSocketAddress.of(directory.resolve(target)));
  }

  /**
   * @throws CannotFreezeException if a disk changed while the VM was off. Starting over would not
   *     help: the writer may be a QEMU that libvirt lost track of when it crashed.
   */
  @Override
  public void requireValid() throws IOException {
    // Check the files before asking libvirt. In the other order, the VM could start between the two
    // checks, and its writes would look like those of another process.
    List<String> written = new ArrayList<>();
    for (Map.Entry<String, ChangeStamp> entry : before.entrySet())
      if (!files.changeStamp(entry.getKey()).equals(entry.getValue())) written.add(entry.getKey());
    if (!libvirt.findVm(vm.uuid()).equals(Optional.of(vm)))
      throw new IOException("VM %s was started or changed in the meantime".formatted(vm.name()));
    if (!written.isEmpty())
      throw new CannotFreezeException(
          "%s changed during the backup, although libvirt lists VM %s as shut off"
              .formatted(written.getFirst(), vm.name()),
          "find the writer with 'fuser -v %s'. If it is the VM's own QEMU, libvirt has lost track of it: shut the guest down from the inside, then start it with virsh"
              .formatted(written.getFirst()));
  }

  /** Another host may write to a network file system without this host noticing. */
  @Override
  public Consistency consistency() {
    if (!before.values().stream().allMatch(ChangeStamp::isKnown)) return Consistency.MAY_BE_MIXED;
    return wasShutDown ? Consistency.COMPLETE : Consistency.CRASH_CONSISTENT;
  }

  /** Writes from before the VM was stopped are no longer in any bitmap. */
  @Override
  public Optional<ChangedExtents> changesSince(String id, String target) {
    return Optional.empty();
  }

  @Override
  public void onCommitted(String target) {}

  @Override
  public void onAbandoned(String target) {}

  @Override
  public void release() {
    guard.triggerCleanupAndWait();
  }
}
