package io.backstay.vm;

import io.backstay.device.HiddenDisks;
import io.backstay.device.Tools;
import io.backstay.hook.Hooks;
import io.backstay.lvm.LvmSnapshots;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VmDisk;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.Devices;
import io.backstay.seam.Time;
import io.backstay.server.GrantCheck;
import io.backstay.storage.MachineHost;
import io.backstay.wire.Cbor;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.Servers;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The virtual machines of a storage server's host. Only this server calls libvirt, so commands work
 * from any machine (rule V13). {@link Coverage} decides what is backed up, {@link Cuts} captures
 * the moments, and {@link Restores} brings VMs back.
 */
public final class Hypervisor implements MachineHost {
  /**
   * The storage server and its group.
   *
   * @param name the server's name
   * @param directory the server's directory
   */
  public record Server(String name, Path directory, Servers servers, GrantCheck grants) {}

  private final Server self;
  private final Libvirt libvirt;
  private final MachineSettings settings;
  private final Inventory inventory;
  private final Restores restores;
  private final Devices devices;
  private final LvmSnapshots snapshots;
  private final Time time;
  private volatile Supplier<List<ProtectionRecord>> own = List::of;

  /**
   * @param files handles the paths that are not VM disks
   */
  public Hypervisor(Server self, Devices files, Tools tools, Time time) {
    Path directory = self.directory().resolve("machines");
    Hooks hooks = Hooks.of(tools, self.directory());
    String owner = Cbor.hash(self.directory().toString()).substring(0, 8);
    this.self = self;
    this.libvirt = new Libvirt(tools);
    this.settings = new MachineSettings(directory);
    this.inventory = new Inventory(libvirt, settings, time);
    Cuts cuts = new Cuts(libvirt, settings, files, hooks, time, owner);
    this.time = time;
    this.snapshots = new LvmSnapshots(owner, files, tools, time);
    this.devices =
        new VmDevices(
            files,
            libvirt,
            hooks,
            cuts,
            snapshots,
            new HiddenDisks(owner, tools),
            inventory,
            this::isApproved);
    this.restores =
        new Restores(new Restores.Ground(self, libvirt, devices, settings, directory, time));
  }

  /** The host's files and devices, and the disks of its VMs under paths such as /vm:UUID/vda. */
  public Devices devices() {
    return devices;
  }

  @Override
  public void start(Supplier<List<ProtectionRecord>> records) throws IOException {
    own = records;
    restores.resume();
    List<String> sources = records.get().stream().map(ProtectionRecord::device).toList();
    time.fork("remove leftover snapshots", () -> snapshots.removeLeftovers(sources));
  }

  @Override
  public Runnable measure(MeterRegistry registry) {
    MultiGauge shortages =
        MultiGauge.builder("backstay.vm.scratch.failures")
            .description("consecutive backups of the VM that ran out of scratch space")
            .register(registry);
    MultiGauge drills =
        MultiGauge.builder("backstay.vm.drill.time")
            .description("time of the VM's last restore drill on this host")
            .baseUnit("seconds")
            .register(registry);
    return () -> {
      MachineSettings.Content all = settings.get();
      List<MultiGauge.Row<?>> failures = new ArrayList<>();
      List<MultiGauge.Row<?>> times = new ArrayList<>();
      for (MachineVolumes machine : MachineVolumes.in(own.get()).values()) {
        Tags vm = Tags.of("vm", machine.prefix());
        var shortage = Optional.ofNullable(all.shortages().get(machine.uuid()));
        failures.add(
            MultiGauge.Row.of(vm, shortage.map(MachineFacts.ScratchShortage::failures).orElse(0)));
        Optional.ofNullable(all.rehearsals().get(machine.prefix()))
            .ifPresent(last ->
                times.add(
                    MultiGauge.Row.of(
                        vm.and("outcome", last.outcome().name().toLowerCase(Locale.ROOT)),
                        last.time().getEpochSecond())));
      }
      shortages.register(failures, true);
      drills.register(times, true);
    };
  }

  @Override
  public void stop() {
    restores.stop();
  }

  @Override
  public Reply answer(MachineCommand command)
      throws RefusedException, IOException, InterruptedException {
    if (!(command instanceof MachineCommand.ListMachines))
      libvirt.tools().require(Libvirt.PACKAGE, Libvirt.PROGRAM);
    return switch (command) {
      case MachineCommand.ListMachines list -> list(list);
      case MachineCommand.IncludeMachine include -> new Reply.MachineAccepted(include(include));
      case MachineCommand.ExcludeMachine exclude -> {
        settings.update(all -> {
          String key = exclude.uuid().orElse(MachineSettings.ALL);
          var before =
              all.choice(key).orElse(MachineSettings.Choice.INCLUDED.named(exclude.name()));
          all.choices().put(key, before.including(false));
        });
        yield new Reply.Done();
      }
      case MachineCommand.PreviewMachine preview ->
          new Reply.MachinePlanned(restores.preview(preview));
      case MachineCommand.PrepareMachine prepare ->
          new Reply.MachinePlanned(restores.prepare(prepare));
      case MachineCommand.LaunchMachine launch -> restores.launch(launch.run());
      case MachineCommand.AbandonMachine abandon -> {
        restores.abandon(abandon.run());
        yield new Reply.Done();
      }
    };
  }

  private Reply.Machines list(MachineCommand.ListMachines list)
      throws IOException, InterruptedException {
    if (!libvirt.tools().has(Libvirt.PROGRAM))
      return Reply.Machines.unknown("virsh is not installed", false, List.of());
    Coverage coverage;
    try {
      coverage = coverage(list.fresh() ? inventory.fresh() : inventory.recent());
    } catch (IOException e) {
      return Reply.Machines.unknown(String.valueOf(e.getMessage()), true, restores.launched());
    }
    Collection<ProtectionRecord> records = records();
    remember(coverage, MachineVolumes.in(records).values());
    List<String> detached =
        coverage.troubles(own.get()).entrySet().stream()
            .filter(one -> one.getValue().kind() == ReportedProblem.Kind.DETACHED)
            .map(Map.Entry::getKey)
            .toList();
    return new Reply.Machines(
        coverage.facts(records),
        detached,
        Optional.empty(),
        true,
        restores.launched(),
        settings.get().rehearsals());
  }

  private Coverage coverage(List<Inventory.Seen> present) {
    return new Coverage(self.name(), present, settings.get());
  }

  private Collection<ProtectionRecord> records() throws IOException, InterruptedException {
    return self.servers().catalog().volumes().values();
  }

  /** Records each VM's present name, and the choices that it has inherited. */
  private void remember(Coverage coverage, Collection<MachineVolumes> known) throws IOException {
    settings.update(all -> {
      Coverage now = new Coverage(self.name(), coverage.present(), all);
      for (Inventory.Seen seen : now.present()) {
        Optional<MachineVolumes> volumes =
            now.volumesOf(seen.machine(), known).filter(one -> one.storage().equals(self.name()));
        if (volumes.isPresent())
          now.choice(seen.machine(), volumes)
              .ifPresent(choice -> all.choices().put(seen.machine().uuid(), choice));
      }
    });
  }

  @Override
  public Map<String, ReportedProblem> troubles(List<ProtectionRecord> disks)
      throws InterruptedException {
    if (disks.isEmpty()) return Map.of();
    try {
      return coverage(inventory.recent()).troubles(own.get());
    } catch (IOException e) {
      return Map.of(); // The listing of the VMs reports this once for the whole host.
    }
  }

  private boolean isApproved(String volume, String path) throws IOException, InterruptedException {
    Optional<VmDisk> disk = VmDisk.at(path);
    if (disk.isEmpty()) return restores.expects(volume, path);
    return wants(inventory.recent(), volume, disk.get())
        || wants(inventory.fresh(), volume, disk.get());
  }

  private boolean wants(List<Inventory.Seen> present, String volume, VmDisk disk)
      throws IOException, InterruptedException {
    return coverage(present).facts(records()).stream()
        .filter(
            vm -> vm.uuid().equals(disk.uuid()) && vm.coverage() == MachineFacts.Coverage.INCLUDED)
        .filter(vm -> volume.equals(MachineVolumes.volume(vm.prefix(), disk.target())))
        .anyMatch(vm -> disk.isDefinition() || vm.wanted().contains(disk));
  }

  /** Checks everything before it records anything, and returns warnings. */
  private List<String> include(MachineCommand.IncludeMachine wanted)
      throws RefusedException, IOException, InterruptedException {
    if (wanted.scratch().isPresent()) requireScratch(Path.of(wanted.scratch().get()));
    String key = wanted.uuid().orElse(MachineSettings.ALL);
    MachineSettings.Choice before =
        settings.get().choice(key).orElse(MachineSettings.Choice.INCLUDED);
    Set<String> excluded = new TreeSet<>(wanted.excluded());
    List<String> warnings = new ArrayList<>();
    if (wanted.uuid().isPresent()) {
      Coverage coverage = coverage(inventory.fresh());
      Inventory.Seen seen =
          coverage
              .find(key)
              .orElseThrow(() ->
                  new RefusedException(
                      RefusalCode.NOT_FOUND, "libvirt no longer has the VM " + key));
      VirtualMachine machine = seen.machine();
      before =
          coverage
              .choice(machine, coverage.volumesOf(machine, MachineVolumes.in(records()).values()))
              .orElse(before.named(machine.name()));
      excluded.addAll(wanted.only().isEmpty() ? before.excluded() : others(machine, wanted.only()));
      requireKnown(seen, wanted, before);
      for (VirtualMachine.Disk disk : machine.disks())
        if (!excluded.contains(disk.target())) warnings.addAll(examine(seen, disk));
    }
    var choice =
        new MachineSettings.Choice(
            before.name(),
            true,
            excluded,
            wanted.archives().isEmpty() ? before.archives() : wanted.archives(),
            wanted.scratch().isPresent() ? wanted.scratch() : before.scratch(),
            wanted.scratchBytesMax().isPresent()
                ? wanted.scratchBytesMax()
                : before.scratchBytesMax());
    settings.update(all -> all.choices().put(key, choice));
    return warnings;
  }

  private static List<String> others(VirtualMachine machine, List<String> targets) {
    return machine.disks().stream()
        .map(VirtualMachine.Disk::target)
        .filter(target -> !targets.contains(target))
        .toList();
  }

  /** A mistyped name would exclude the wrong disks, or nothing. */
  private void requireKnown(
      Inventory.Seen seen, MachineCommand.IncludeMachine wanted, MachineSettings.Choice before)
      throws RefusedException, IOException {
    List<String> disks = others(seen.machine(), List.of());
    Set<String> parts = new TreeSet<>(disks);
    parts.addAll(before.excluded());
    parts.addAll(List.of("nvram", "tpm"));
    parts.addAll(libvirt.definition(seen.machine().uuid()).media().keySet());
    seen.accessories().omissions().forEach(omission -> parts.add(omission.part()));
    Optional<String> unknown =
        Stream.concat(
                wanted.only().stream().filter(target -> !disks.contains(target)),
                wanted.excluded().stream().filter(part -> !parts.contains(part)))
            .findFirst();
    if (unknown.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "%s has no disk or part '%s'".formatted(seen.machine().name(), unknown.get()))
            .found("its writable disks are " + String.join(", ", disks))
            .next("see: backstay vm list"));
  }

  private List<String> examine(Inventory.Seen seen, VirtualMachine.Disk disk)
      throws RefusedException, IOException {
    VirtualMachine machine = seen.machine();
    String leaveOut = "or leave the disk out with --exclude " + disk.target();
    if (seen.problems().containsKey(disk.target()))
      throw unreadable(machine, seen.problems().get(disk.target()), "fix this, " + leaveOut);
    List<String> warnings = new ArrayList<>();
    if (disk.isEncrypted())
      warnings.add(
          "%s is encrypted, but its backups and restored copies are not: they contain the data as the guest sees it"
              .formatted(disk.target()));
    try {
      StoppedDisks.examine(libvirt, machine, disk);
    } catch (CannotFreezeException e) {
      if (!machine.isRunning())
        throw unreadable(machine, e.getMessage(), e.next() + "; " + leaveOut);
      warnings.add("backups will fail while the VM is off. " + e.getMessage());
    }
    return warnings;
  }

  private static RefusedException unreadable(VirtualMachine machine, String found, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "a disk cannot be backed up")
            .attempted("add the virtual machine " + machine.name())
            .found(found)
            .next(next));
  }

  private void requireScratch(Path directory) throws RefusedException, IOException {
    NewFiles.requireUsable(libvirt, directory, "--scratch");
    Path trial = Files.createTempFile(directory, ".backstay-", ".trial");
    try {
      Scratch.allocate(libvirt, trial, 1);
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.UNUSABLE_PATH, "space cannot be allocated in advance in " + directory)
              .found(String.valueOf(e.getMessage()))
              .next("use --scratch with a directory on ext4, XFS or btrfs"));
    } finally {
      Files.delete(trial);
    }
  }
}
