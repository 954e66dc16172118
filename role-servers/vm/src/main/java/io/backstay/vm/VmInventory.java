package io.backstay.vm;

import io.backstay.model.Names;
import io.backstay.model.VmDisk;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/**
 * The virtual machines of this host. Status requests come often and must not wait for libvirt, so
 * they share a recent listing. Such a listing never talks to a QEMU process, so a VM that hangs
 * does not hide the others.
 */
final class VmInventory {
  private static final Duration WAIT_MAX = Duration.ofMillis(1500);
  private static final Duration UNRESPONSIVE_AFTER = Duration.ofSeconds(30);
  private static final Duration SIZES_MAX = Duration.ofSeconds(2);

  /** A listing is reused for this many times as long as it took, which limits libvirt's load. */
  private static final int REUSE_FACTOR = 5;

  private static final int SECTOR_BYTES = 512;

  /**
   * @param sizes in bytes, by target; lacks the disks whose size is unknown
   * @param problems why a disk cannot be backed up now, by target
   */
  record VmEntry(
      VirtualMachine vm,
      Map<String, Long> sizes,
      Map<String, String> problems,
      VmAuxiliaryFiles stateFiles) {}

  private record CachedListing(
      List<VmEntry> vms, Optional<IOException> failure, long validUntilNanos) {}

  private record FreshListing(long beganNanos, List<VmEntry> vms) {}

  private record PendingRefresh(WakeSignal done, long beganNanos) {}

  private final Libvirt libvirt;
  private final VmSettingsStore settings;
  private final Env env;
  private final CloseableLock listing = new CloseableLock();
  private Optional<FreshListing> newest = Optional.empty();
  private final AtomicReference<PendingRefresh> refresh = new AtomicReference<>();
  private volatile Optional<CachedListing> last = Optional.empty();

  VmInventory(Libvirt libvirt, VmSettingsStore settings, Env env) {
    this.libvirt = libvirt;
    this.settings = settings;
    this.env = env;
  }

  /**
   * A listing that is usually at most a few seconds old.
   *
   * @throws IOException if libvirt fails or has not responded for a while
   */
  List<VmEntry> listCached() throws IOException, InterruptedException {
    if (last.filter(listing -> env.nanoTime() - listing.validUntilNanos() < 0).isEmpty()) {
      PendingRefresh running = refreshSoon();
      if (!running.done().await(WAIT_MAX)
          && (last.isEmpty()
              || env.nanoTime() - running.beganNanos() > UNRESPONSIVE_AFTER.toNanos()))
        throw new IOException("libvirt has not responded yet");
    }
    CachedListing listing = last.orElseThrow();
    if (listing.failure().isPresent())
      throw new IOException(listing.failure().get().getMessage(), listing.failure().get());
    return listing.vms();
  }

  private PendingRefresh refreshSoon() {
    PendingRefresh mine = new PendingRefresh(env.newSignal(), env.nanoTime());
    PendingRefresh running = refresh.compareAndExchange(null, mine);
    if (running != null) return running;
    env.startVirtualThread(
        "list VMs",
        () -> {
          try {
            list(vm -> !vm.isRunning());
          } catch (IOException | RuntimeException e) {
            last =
                Optional.of(
                    new CachedListing(
                        List.of(),
                        Optional.of(new IOException(e.getMessage(), e)),
                        env.nanoTime()));
          } finally {
            refresh.set(null);
            mine.done().signal();
          }
        });
    return mine;
  }

  /**
   * Lists the VMs as they are now, with the disk sizes of running VMs whose QEMU responds. Callers
   * that are waiting at the same time share one listing, because the backups of all VMs may be due
   * at once.
   */
  List<VmEntry> listFresh() throws IOException {
    long asked = env.nanoTime();
    try (var _ = listing.acquire()) {
      if (newest.filter(listing -> listing.beganNanos() - asked > 0).isEmpty())
        newest = Optional.of(new FreshListing(env.nanoTime(), list(_ -> true)));
      return newest.get().vms();
    }
  }

  private List<VmEntry> list(Predicate<VirtualMachine> isMeasured) throws IOException {
    long began = env.nanoTime();
    Map<VirtualMachine, VmDefinition> all = new LinkedHashMap<>();
    for (VmDefinition definition : libvirt.listDefinitions())
      all.put(definition.toVm(), definition);
    all.keySet().removeIf(vm -> vm.name().startsWith(RehearsalBootMonitor.NAME));
    Map<Boolean, List<VmDisk>> byRunning = new HashMap<>();
    for (VirtualMachine vm : all.keySet().stream().filter(isMeasured).toList())
      for (VirtualMachine.Disk disk : vm.disks())
        byRunning
            .computeIfAbsent(vm.isRunning(), _ -> new ArrayList<>())
            .add(new VmDisk(vm.uuid(), disk.target()));
    Map<VmDisk, Long> sizes = new HashMap<>();
    for (List<VmDisk> disks : byRunning.values())
      try {
        sizes.putAll(libvirt.diskSizes(disks, SIZES_MAX));
      } catch (IOException e) {
        // The sizes stay unknown. A backup asks for its own disk.
      }
    // One call for all VMs, and none if no disk has an iothread.
    boolean hasIoThreads =
        all.keySet().stream()
            .flatMap(defined -> defined.disks().stream())
            .anyMatch(VirtualMachine.Disk::hasIoThread);
    int version = hasIoThreads ? libvirt.qemuVersion() : 0;
    List<VmEntry> vms = new ArrayList<>();
    for (Map.Entry<VirtualMachine, VmDefinition> entry : all.entrySet())
      vms.add(inspect(entry.getKey(), entry.getValue(), sizes, version));
    vms.sort(Comparator.comparing(vmEntry -> vmEntry.vm().name()));
    long now = env.nanoTime();
    last =
        Optional.of(new CachedListing(vms, Optional.empty(), now + REUSE_FACTOR * (now - began)));
    return vms;
  }

  private VmEntry inspect(
      VirtualMachine vm, VmDefinition definition, Map<VmDisk, Long> all, int qemuVersion)
      throws IOException {
    Map<String, Long> sizes = new TreeMap<>();
    Map<String, String> problems = new TreeMap<>();
    for (VirtualMachine.Disk disk : vm.disks()) {
      Optional<Long> size = Optional.ofNullable(all.get(new VmDisk(vm.uuid(), disk.target())));
      if (size.isEmpty() && disk.poolVolume().isPresent() && !vm.isRunning())
        size = sizeInPool(vm, disk);
      size.ifPresent(bytes -> sizes.put(disk.target(), bytes));
      problem(vm, disk, size, qemuVersion)
          .ifPresent(problem -> problems.put(disk.target(), problem));
    }
    Set<String> excluded = settings.get().excludedParts(vm.uuid());
    return new VmEntry(
        vm, sizes, problems, VmAuxiliaryFiles.of(definition, libvirt.stateDirectories(), excluded));
  }

  private Optional<Long> sizeInPool(VirtualMachine vm, VirtualMachine.Disk disk) {
    try (BackingChain image = BackingChain.open(libvirt, vm, disk)) {
      return Optional.of(image.sizeBytes());
    } catch (IOException e) {
      return Optional.empty(); // A backup reports the reason.
    }
  }

  private static Optional<String> problem(
      VirtualMachine vm, VirtualMachine.Disk disk, Optional<Long> size, int qemuVersion) {
    String named = "disk %s of VM %s".formatted(disk.target(), vm.name());
    if (!Names.isSelectableVmDiskName(disk.target()))
      return Optional.of(named + " has a kind of target name that Backstay does not know");
    if (size.filter(bytes -> bytes == 0 || bytes % SECTOR_BYTES != 0).isPresent())
      return Optional.of(
          "the size of %s is %d bytes, which is not a positive multiple of 512; extend its file with 'truncate -s %%512 FILE'"
              .formatted(named, size.get()));
    if (!vm.isRunning()) {
      if (disk.obstacle().isPresent())
        return Optional.of(
            "%s cannot be read while the VM is off: %s".formatted(named, disk.obstacle().get()));
      if (size.isEmpty() && disk.source().filter(path -> !Files.exists(Path.of(path))).isPresent())
        return Optional.of("cannot open %s: %s is missing".formatted(named, disk.source().get()));
    }
    return RunningVmDisks.checkIoThreadBug(vm, qemuVersion)
        .filter(_ -> disk.hasIoThread())
        .map(danger -> danger.getMessage() + "; " + danger.nextStep());
  }
}
