package io.backstay.vm;

import io.backstay.device.UdevDiskHider;
import io.backstay.hook.HookRegistry;
import io.backstay.lvm.LvmSnapshotter;
import io.backstay.model.VmDisk;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceStack;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.UnusablePathException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Files and devices of this host, and the disks of its virtual machines, which have paths such as
 * {@code /vm:UUID/vda}. A disk of a VM is read-only, and can be read only through a point-in-time
 * view.
 */
final class VmDeviceProvider implements DeviceProvider {
  private static final Path DEFINITIONS = Path.of("/etc/libvirt/qemu");

  private final DeviceProvider files;
  private final UdevDiskHider hiddenDisks;
  private final HookRegistry hooks;
  private final Libvirt libvirt;
  private final VmCutRegistry cuts;
  private final LvmSnapshotter snapshots;
  private final VmInventory inventory;

  /**
   * UUIDs of backed-up VMs that libvirt no longer knows. The inventory is searched first, so a VM
   * that is defined again is found.
   */
  private final Set<String> undefinedVms = ConcurrentHashMap.newKeySet();

  private final ApprovalCheck approvals;

  /** See {@link DeviceProvider#isPathApproved}. */
  interface ApprovalCheck {
    boolean isApproved(String volume, String path) throws IOException, InterruptedException;
  }

  /**
   * @param files handles all other paths
   * @param hooks commands to run before and after the backup moment
   */
  VmDeviceProvider(
      DeviceProvider files,
      Libvirt libvirt,
      HookRegistry hooks,
      VmCutRegistry cuts,
      LvmSnapshotter snapshots,
      UdevDiskHider hiddenDisks,
      VmInventory inventory,
      ApprovalCheck approvals) {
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
  public boolean isPathApproved(String volume, String path)
      throws IOException, InterruptedException {
    return approvals.isApproved(volume, path);
  }

  private static void requireFile(String path) throws UnusablePathException {
    if (VmDisk.parsePseudoPath(path).isPresent())
      throw new UnusablePathException(
          path + " is a virtual machine disk and can be read only by a backup");
  }

  @Override
  public DeviceInfo examine(String path) throws IOException {
    Optional<VmDisk> disk = VmDisk.parsePseudoPath(path);
    if (disk.isEmpty()) return files.examine(path);
    Optional<Long> bytes =
        disk.get().isVmDefinition()
            ? libvirt.findVm(disk.get().uuid()).map(_ -> (long) VmConfigBundle.SIZE_BYTES)
            : libvirt.diskSize(disk.get());
    // Like a file, a VM disk can grow, and its volume grows with it.
    return bytes.isEmpty()
        ? DeviceInfo.absent(path)
        : new DeviceInfo(path, DeviceInfo.Kind.FILE, bytes.get(), disk.get().identity(), false);
  }

  @Override
  public Optional<FrozenDisk> freeze(String path, List<String> together) throws IOException {
    Optional<VmDisk> disk = VmDisk.parsePseudoPath(path);
    if (disk.isPresent())
      return Optional.of(cuts.freeze(disk.get(), disk.get().diskNamesIn(together)));
    Optional<BlockDevice> snapshot = snapshots.take(path);
    return snapshot.isPresent() ? Optional.of(snapshot::get) : files.freeze(path, together);
  }

  @Override
  public Optional<String> findConfiguredUse(String path) throws IOException, InterruptedException {
    DeviceStack disk = files.deviceStack(path);
    for (String source : fstabSources())
      if (sharesBytes(disk, source)) return Optional.of("/etc/fstab mounts " + source);
    for (VirtualMachine vm : definedVms())
      for (VirtualMachine.Disk used : vm.disks())
        if (libvirt.diskPathIfKnown(used).filter(source -> sharesBytes(disk, source)).isPresent())
          return Optional.of(
              "it is disk %s of the virtual machine %s".formatted(used.target(), vm.name()));
    return Optional.empty();
  }

  /** With UUIDs and labels resolved. */
  private List<String> fstabSources() throws IOException, InterruptedException {
    if (!Files.exists(Path.of("/etc/fstab"))) return List.of();
    String table =
        libvirt
            .tools()
            .runAllowingNoMatch("findmnt", "--fstab", "--evaluate", "--json", "--output=SOURCE");
    return Cbor.jsonMapper().readTree(table).findValuesAsText("source");
  }

  /** Many hosts have virsh, but neither a running libvirt nor any guests. */
  private List<VirtualMachine> definedVms() throws IOException {
    if (!libvirt.tools().isInstalled(Libvirt.PROGRAM)) return List.of();
    try {
      return inventory.listFresh().stream().map(VmInventory.VmEntry::vm).toList();
    } catch (IOException e) {
      if (!Files.isReadable(DEFINITIONS)) return List.of();
      try (DirectoryStream<Path> guests = Files.newDirectoryStream(DEFINITIONS, "*.xml")) {
        if (guests.iterator().hasNext()) throw e;
      }
      return List.of();
    }
  }

  @Override
  public void hideFromHost(String volume, String path) throws IOException, InterruptedException {
    hiddenDisks.hide(volume, Path.of(path));
  }

  private boolean sharesBytes(DeviceStack disk, String other) {
    try {
      return other.startsWith("/") && disk.overlaps(files.deviceStack(other));
    } catch (IOException e) {
      return false; // A path that cannot be examined does not lead to this disk.
    }
  }

  @Override
  public QuiesceHandle quiesce(String volume) throws IOException {
    return hooks.runBeforeCutHooks(
        hook -> hook.volume().equals(volume) && VmDisk.parsePseudoPath(hook.device()).isEmpty());
  }

  @Override
  public void removeHostConfig(String volume) throws IOException, InterruptedException {
    hooks.remove(volume);
    hiddenDisks.unhide(volume);
  }

  @Override
  public Optional<BlockDevice> freeze(String path) throws IOException {
    requireFile(path);
    return files.freeze(path);
  }

  @Override
  public ChangeStamp changeStamp(String path) throws IOException {
    return VmDisk.parsePseudoPath(path).isPresent() ? ChangeStamp.UNKNOWN : files.changeStamp(path);
  }

  @Override
  public String deviceIdentity(String path) throws IOException {
    Optional<VmDisk> disk = VmDisk.parsePseudoPath(path);
    return disk.isPresent() ? disk.get().identity() : files.deviceIdentity(path);
  }

  /** For a VM disk, returns the stack of its current file, so other writers avoid that file. */
  @Override
  public DeviceStack deviceStack(String path) throws IOException {
    Optional<VmDisk> disk = VmDisk.parsePseudoPath(path);
    if (disk.isEmpty()) return files.deviceStack(path);
    Optional<String> source =
        findCachedVm(disk.get().uuid())
            .flatMap(vm -> vm.disk(disk.get().target()))
            .flatMap(libvirt::diskPathIfKnown);
    return source.isPresent()
        ? files.deviceStack(source.get())
        : new DeviceStack(path, Set.of(path), Set.of());
  }

  /**
   * Each new use of a path is compared with all VM disks, so one call for each would be too slow.
   */
  private Optional<VirtualMachine> findCachedVm(String uuid) throws IOException {
    try {
      for (VmInventory.VmEntry vmEntry : inventory.listCached())
        if (vmEntry.vm().uuid().equals(uuid)) return Optional.of(vmEntry.vm());
      if (undefinedVms.contains(uuid)) return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      // The call below reports the reason.
    }
    Optional<VirtualMachine> found = libvirt.findVm(uuid);
    if (found.isEmpty()) undefinedVms.add(uuid);
    return found;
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
  public BlockDevice openExclusive(String path, CacheMode caching) throws IOException {
    requireFile(path);
    return files.openExclusive(path, caching);
  }

  @Override
  public BlockDevice openExclusive(String path, String identity, CacheMode caching)
      throws IOException {
    requireFile(path);
    return files.openExclusive(path, identity, caching);
  }

  @Override
  public BlockDevice create(String path, long sizeBytes) throws IOException {
    requireFile(path);
    return files.create(path, sizeBytes);
  }

  @Override
  public boolean cloneFile(String from, String to) throws IOException {
    requireFile(from);
    return files.cloneFile(from, to);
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
  public ByteBuffer allocateBuffer(int bytes) {
    return files.allocateBuffer(bytes);
  }
}
