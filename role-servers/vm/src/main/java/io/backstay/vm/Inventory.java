package io.backstay.vm;

import io.backstay.model.Names;
import io.backstay.model.VmDisk;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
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
final class Inventory {
  private static final Duration WAIT_MAX = Duration.ofMillis(1500);
  private static final Duration SILENT_AFTER = Duration.ofSeconds(30);
  private static final Duration SIZES_MAX = Duration.ofSeconds(2);

  /** A listing is reused for this many times as long as it took, which limits libvirt's load. */
  private static final int REUSE_FACTOR = 5;

  private static final int SECTOR_BYTES = 512;

  /**
   * @param sizes in bytes, by target; lacks the disks whose size is unknown
   * @param problems why a disk cannot be backed up now, by target
   */
  record Seen(
      VirtualMachine machine,
      Map<String, Long> sizes,
      Map<String, String> problems,
      Accessories accessories) {}

  private record Listing(
      List<Seen> machines, Optional<IOException> failure, long validUntilNanos) {}

  private record Fresh(long beganNanos, List<Seen> machines) {}

  private record Refresh(Gate done, long beganNanos) {}

  private final Libvirt libvirt;
  private final MachineSettings settings;
  private final Time time;
  private final Guard listing = new Guard();
  private Optional<Fresh> newest = Optional.empty();
  private final AtomicReference<Refresh> refresh = new AtomicReference<>();
  private volatile Optional<Listing> last = Optional.empty();

  Inventory(Libvirt libvirt, MachineSettings settings, Time time) {
    this.libvirt = libvirt;
    this.settings = settings;
    this.time = time;
  }

  /**
   * A listing that is usually at most a few seconds old.
   *
   * @throws IOException if libvirt fails or has not responded for a while
   */
  List<Seen> recent() throws IOException, InterruptedException {
    if (last.filter(listing -> time.nanos() - listing.validUntilNanos() < 0).isEmpty()) {
      Refresh running = refreshSoon();
      if (!running.done().await(WAIT_MAX)
          && (last.isEmpty() || time.nanos() - running.beganNanos() > SILENT_AFTER.toNanos()))
        throw new IOException("libvirt has not responded yet");
    }
    Listing listing = last.orElseThrow();
    if (listing.failure().isPresent())
      throw new IOException(listing.failure().get().getMessage(), listing.failure().get());
    return listing.machines();
  }

  private Refresh refreshSoon() {
    Refresh mine = new Refresh(time.gate(), time.nanos());
    Refresh running = refresh.compareAndExchange(null, mine);
    if (running != null) return running;
    time.fork(
        "list VMs",
        () -> {
          try {
            list(machine -> !machine.isRunning());
          } catch (IOException | RuntimeException e) {
            last =
                Optional.of(
                    new Listing(
                        List.of(), Optional.of(new IOException(e.getMessage(), e)), time.nanos()));
          } finally {
            refresh.set(null);
            mine.done().open();
          }
        });
    return mine;
  }

  /**
   * Lists the VMs as they are now, with the disk sizes of running VMs whose QEMU responds. Callers
   * that are waiting at the same time share one listing, because the backups of all VMs may be due
   * at once.
   */
  List<Seen> fresh() throws IOException {
    long asked = time.nanos();
    try (var _ = listing.hold()) {
      if (newest.filter(one -> one.beganNanos() - asked > 0).isEmpty())
        newest = Optional.of(new Fresh(time.nanos(), list(_ -> true)));
      return newest.get().machines();
    }
  }

  private List<Seen> list(Predicate<VirtualMachine> isMeasured) throws IOException {
    long began = time.nanos();
    Map<VirtualMachine, Definition> all = new LinkedHashMap<>();
    for (Definition definition : libvirt.all()) all.put(definition.machine(), definition);
    all.keySet().removeIf(machine -> machine.name().startsWith(Rehearsing.NAME));
    Map<Boolean, List<VmDisk>> byRunning = new HashMap<>();
    for (VirtualMachine machine : all.keySet().stream().filter(isMeasured).toList())
      for (VirtualMachine.Disk disk : machine.disks())
        byRunning
            .computeIfAbsent(machine.isRunning(), _ -> new ArrayList<>())
            .add(new VmDisk(machine.uuid(), disk.target()));
    Map<VmDisk, Long> sizes = new HashMap<>();
    for (List<VmDisk> disks : byRunning.values())
      try {
        sizes.putAll(libvirt.sizes(disks, SIZES_MAX));
      } catch (IOException e) {
        // The sizes stay unknown. A backup asks for its own disk.
      }
    // One call for all VMs, and none if no disk has an iothread.
    boolean hasIoThreads =
        all.keySet().stream()
            .flatMap(one -> one.disks().stream())
            .anyMatch(VirtualMachine.Disk::hasIoThread);
    int version = hasIoThreads ? libvirt.qemuVersion() : 0;
    List<Seen> machines = new ArrayList<>();
    for (Map.Entry<VirtualMachine, Definition> one : all.entrySet())
      machines.add(seen(one.getKey(), one.getValue(), sizes, version));
    machines.sort(Comparator.comparing(seen -> seen.machine().name()));
    long now = time.nanos();
    last = Optional.of(new Listing(machines, Optional.empty(), now + REUSE_FACTOR * (now - began)));
    return machines;
  }

  private Seen seen(
      VirtualMachine machine, Definition definition, Map<VmDisk, Long> all, int qemuVersion)
      throws IOException {
    Map<String, Long> sizes = new TreeMap<>();
    Map<String, String> problems = new TreeMap<>();
    for (VirtualMachine.Disk disk : machine.disks()) {
      Optional<Long> size = Optional.ofNullable(all.get(new VmDisk(machine.uuid(), disk.target())));
      if (size.isEmpty() && disk.poolVolume().isPresent() && !machine.isRunning())
        size = sizeInPool(machine, disk);
      size.ifPresent(bytes -> sizes.put(disk.target(), bytes));
      problem(machine, disk, size, qemuVersion)
          .ifPresent(problem -> problems.put(disk.target(), problem));
    }
    Set<String> excluded = settings.get().excluded(machine.uuid());
    return new Seen(machine, sizes, problems, Accessories.of(definition, libvirt.home(), excluded));
  }

  private Optional<Long> sizeInPool(VirtualMachine machine, VirtualMachine.Disk disk) {
    try (BackingChain image = BackingChain.open(libvirt, machine, disk)) {
      return Optional.of(image.sizeBytes());
    } catch (IOException e) {
      return Optional.empty(); // A backup reports the reason.
    }
  }

  private static Optional<String> problem(
      VirtualMachine machine, VirtualMachine.Disk disk, Optional<Long> size, int qemuVersion) {
    String named = "disk %s of VM %s".formatted(disk.target(), machine.name());
    if (!Names.isTarget(disk.target()))
      return Optional.of(named + " has a kind of target name that Backstay does not know");
    if (size.filter(bytes -> bytes == 0 || bytes % SECTOR_BYTES != 0).isPresent())
      return Optional.of(
          "the size of %s is %d bytes, which is not a positive multiple of 512; extend its file with 'truncate -s %%512 FILE'"
              .formatted(named, size.get()));
    if (!machine.isRunning()) {
      if (disk.obstacle().isPresent())
        return Optional.of(
            "%s cannot be read while the VM is off: %s".formatted(named, disk.obstacle().get()));
      if (size.isEmpty() && disk.source().filter(path -> !Files.exists(Path.of(path))).isPresent())
        return Optional.of("cannot open %s: %s is missing".formatted(named, disk.source().get()));
    }
    return RunningDisks.danger(machine, qemuVersion)
        .filter(_ -> disk.hasIoThread())
        .map(danger -> danger.getMessage() + "; " + danger.next());
  }
}
