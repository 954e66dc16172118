package io.backstay.vm;

import io.backstay.device.HiddenDisks;
import io.backstay.hook.Hooks;
import io.backstay.lvm.LvmSnapshots;
import io.backstay.model.VmDisk;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.ChangeStamp;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.DeviceStack;
import io.backstay.seam.Devices;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.UnusablePathException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Files and devices of this host, and the disks of its virtual machines, which have paths such as
 * {@code /vm:UUID/vda}. A disk of a VM is read-only, and can be read only through a point-in-time
 * view.
 */
final class VmDevices implements Devices {
  private static final Path DEFINITIONS = Path.of("/etc/libvirt/qemu");

  private final Devices files;
  private final HiddenDisks hiddenDisks;
  private final Hooks hooks;
  private final Libvirt libvirt;
  private final Cuts cuts;
  private final LvmSnapshots snapshots;
  private final Inventory inventory;
  private final Approvals approvals;

  /** See {@link Devices#isApproved}. */
  interface Approvals {
    boolean cover(String volume, String path) throws IOException, InterruptedException;
  }

  /**
   * @param files handles all other paths
   * @param hooks commands to run before and after the backup moment
   */
  VmDevices(
      Devices files,
      Libvirt libvirt,
      Hooks hooks,
      Cuts cuts,
      LvmSnapshots snapshots,
      HiddenDisks hiddenDisks,
      Inventory inventory,
      Approvals approvals) {
    this.files = files;
    this.hiddenDisks = hiddenDisks;
    this.hooks = hooks;
    this.libvirt = libvirt;
    this.cuts = cuts;
    this.snapshots = snapshots;
    this.inventory = inventory;
    this.approvals = approvals;
  }

  @Override
  public boolean isApproved(String volume, String path) throws IOException, InterruptedException {
    return approvals.cover(volume, path);
  }

  private static void requireFile(String path) throws UnusablePathException {
    if (VmDisk.at(path).isPresent())
      throw new UnusablePathException(
          path + " is a virtual machine disk and can be read only by a backup");
  }

  @Override
  public DeviceFacts examine(String path) throws IOException {
    Optional<VmDisk> disk = VmDisk.at(path);
    if (disk.isEmpty()) return files.examine(path);
    Optional<Long> bytes =
        disk.get().isDefinition()
            ? libvirt.machine(disk.get().uuid()).map(_ -> (long) Bundle.SIZE_BYTES)
            : libvirt.size(disk.get());
    // Like a file, a VM disk can grow, and its volume grows with it.
    return bytes.isEmpty()
        ? DeviceFacts.absent(path)
        : new DeviceFacts(path, DeviceFacts.Kind.FILE, bytes.get(), disk.get().identity(), false);
  }

  @Override
  public Optional<FrozenDisk> freeze(String path, List<String> together) throws IOException {
    Optional<VmDisk> disk = VmDisk.at(path);
    if (disk.isPresent())
      return Optional.of(cuts.freeze(disk.get(), disk.get().targetsIn(together)));
    Optional<BlockDevice> snapshot = snapshots.take(path);
    return snapshot.isPresent() ? Optional.of(snapshot::get) : files.freeze(path, together);
  }

  @Override
  public Optional<String> configuredUser(String path) throws IOException, InterruptedException {
    DeviceStack disk = files.stack(path);
    for (String source : fstabSources())
      if (sharesBytes(disk, source)) return Optional.of("/etc/fstab mounts " + source);
    for (VirtualMachine machine : definedMachines())
      for (VirtualMachine.Disk used : machine.disks())
        if (libvirt.pathIfKnown(used).filter(source -> sharesBytes(disk, source)).isPresent())
          return Optional.of(
              "it is disk %s of the virtual machine %s".formatted(used.target(), machine.name()));
    return Optional.empty();
  }

  /** With UUIDs and labels resolved. */
  private List<String> fstabSources() throws IOException, InterruptedException {
    if (!Files.exists(Path.of("/etc/fstab"))) return List.of();
    String table =
        libvirt.tools().search("findmnt", "--fstab", "--evaluate", "--json", "--output=SOURCE");
    return Cbor.json().readTree(table).findValuesAsText("source");
  }

  /** Many hosts have virsh, but neither a running libvirt nor any guests. */
  private List<VirtualMachine> definedMachines() throws IOException {
    if (!libvirt.tools().has(Libvirt.PROGRAM)) return List.of();
    try {
      return inventory.fresh().stream().map(Inventory.Seen::machine).toList();
    } catch (IOException e) {
      if (!Files.isReadable(DEFINITIONS)) return List.of();
      try (DirectoryStream<Path> guests = Files.newDirectoryStream(DEFINITIONS, "*.xml")) {
        if (guests.iterator().hasNext()) throw e;
      }
      return List.of();
    }
  }

  @Override
  public void hide(String volume, String path) throws IOException, InterruptedException {
    hiddenDisks.hide(volume, Path.of(path));
  }

  private boolean sharesBytes(DeviceStack disk, String other) {
    try {
      return other.startsWith("/") && disk.overlaps(files.stack(other));
    } catch (IOException e) {
      return false; // A path that cannot be examined does not lead to this disk.
    }
  }

  @Override
  public Prepared prepare(String volume) throws IOException {
    return hooks.run(hook -> hook.volume().equals(volume) && VmDisk.at(hook.device()).isEmpty());
  }

  @Override
  public void forget(String volume) throws IOException, InterruptedException {
    hooks.remove(volume);
    hiddenDisks.reveal(volume);
  }

  @Override
  public Optional<BlockDevice> freeze(String path) throws IOException {
    requireFile(path);
    return files.freeze(path);
  }

  @Override
  public ChangeStamp changeStamp(String path) throws IOException {
    return VmDisk.at(path).isPresent() ? ChangeStamp.UNKNOWN : files.changeStamp(path);
  }

  @Override
  public String deviceIdentity(String path) throws IOException {
    Optional<VmDisk> disk = VmDisk.at(path);
    return disk.isPresent() ? disk.get().identity() : files.deviceIdentity(path);
  }

  /** For a VM disk, returns the stack of its current file, so other writers avoid that file. */
  @Override
  public DeviceStack stack(String path) throws IOException {
    Optional<VmDisk> disk = VmDisk.at(path);
    if (disk.isEmpty()) return files.stack(path);
    Optional<String> source =
        recently(disk.get().uuid())
            .flatMap(machine -> machine.disk(disk.get().target()))
            .flatMap(libvirt::pathIfKnown);
    return source.isPresent()
        ? files.stack(source.get())
        : new DeviceStack(path, Set.of(path), Set.of());
  }

  /**
   * Each new use of a path is compared with all VM disks, so one call for each would be too slow.
   */
  private Optional<VirtualMachine> recently(String uuid) throws IOException {
    try {
      for (Inventory.Seen seen : inventory.recent())
        if (seen.machine().uuid().equals(uuid)) return Optional.of(seen.machine());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      // The call below reports the reason.
    }
    return libvirt.machine(uuid);
  }

  @Override
  public BlockDevice openReadOnly(String path) throws IOException {
    requireFile(path);
    return files.openReadOnly(path);
  }

  @Override
  public BlockDevice openWritable(String path) throws IOException {
    requireFile(path);
    return files.openWritable(path);
  }

  @Override
  public BlockDevice openAlone(String path, Caching caching) throws IOException {
    requireFile(path);
    return files.openAlone(path, caching);
  }

  @Override
  public BlockDevice openAlone(String path, String identity, Caching caching) throws IOException {
    requireFile(path);
    return files.openAlone(path, identity, caching);
  }

  @Override
  public BlockDevice create(String path, long sizeBytes) throws IOException {
    requireFile(path);
    return files.create(path, sizeBytes);
  }

  @Override
  public boolean cloneAs(String from, String to) throws IOException {
    requireFile(from);
    return files.cloneAs(from, to);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    files.rename(from, to);
  }

  @Override
  public void delete(String path) throws IOException {
    files.delete(path);
  }

  @Override
  public long fileSystemBytes(String path) throws IOException {
    return files.fileSystemBytes(path);
  }

  @Override
  public long freeBytes(String path) throws IOException {
    return files.freeBytes(path);
  }

  @Override
  public ByteBuffer memory(int bytes) {
    return files.memory(bytes);
  }
}
