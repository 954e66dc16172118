package io.backstay.vm;

import io.backstay.device.ProgramRunner;
import io.backstay.device.UdevDiskHider;
import io.backstay.hook.HookRegistry;
import io.backstay.lvm.LvmSnapshotter;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.server.GrantVerifier;
import io.backstay.storage.VmHost;
import io.backstay.storage.continuous.ChangeCapture;
import io.backstay.wire.Cbor;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VmCommand;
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
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The virtual machines of a storage server's host. Only this server calls libvirt, so commands work
 * from any host. {@link VmBackupCoverageResolver} decides what is backed up, {@link VmCutRegistry}
 * captures the moments, and {@link VmRestoreService} brings VMs back.
 */
public final class LibvirtVmHost implements VmHost {
  /**
   * The storage server and its group.
   *
   * @param name the server's name
   * @param directory the server's directory
   */
  public record StorageServerContext(
      String name, Path directory, ServerRpc servers, GrantVerifier grants) {}

  private final StorageServerContext self;
  private final Libvirt libvirt;
  private final VmSettingsStore settings;
  private final VmInventory inventory;
  private final VmCutRegistry cuts;
  private final String owner;
  private final VmRestoreService restores;
  private final DeviceProvider devices;
  private final LvmSnapshotter snapshots;
  private final Env env;
  private volatile Supplier<List<VolumeRecord>> own = List::of;

  /**
   * @param files handles the paths that are not VM disks
   */
  public LibvirtVmHost(
      StorageServerContext self, DeviceProvider files, ProgramRunner programRunner, Env env) {
    Path directory = self.directory().resolve("vms");
    HookRegistry hooks = HookRegistry.of(programRunner, self.directory());
    this.owner = Cbor.hash(self.directory().toString()).substring(0, 8);
    this.self = self;
    this.libvirt = new Libvirt(programRunner);
    this.settings = new VmSettingsStore(directory);
    this.inventory = new VmInventory(libvirt, settings, env);
    this.cuts = new VmCutRegistry(libvirt, settings, files, hooks, env, owner);
    this.env = env;
    this.snapshots = new LvmSnapshotter(owner, files, programRunner, env);
    this.devices =
        new VmDeviceProvider(
            files,
            libvirt,
            hooks,
            cuts,
            snapshots,
            new UdevDiskHider(owner, programRunner),
            inventory,
            this::isApproved);
    this.restores =
        new VmRestoreService(
            new VmRestoreService.RestoreContext(self, libvirt, devices, settings, directory, env));
  }

  /** The host's files and devices, and the disks of its VMs under paths such as /vm:UUID/vda. */
  public DeviceProvider devices() {
    return devices;
  }

  @Override
  public void recoverAtStartup(Supplier<List<VolumeRecord>> records) throws IOException {
    own = records;
    restores.resume();
    List<String> sources = records.get().stream().map(VolumeRecord::device).toList();
    env.startVirtualThread("remove leftover snapshots", () -> snapshots.removeLeftovers(sources));
  }

  @Override
  public Runnable registerMetrics(MeterRegistry registry) {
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
      VmSettingsStore.SelectionsAndOutcomes all = settings.get();
      List<MultiGauge.Row<?>> failures = new ArrayList<>();
      List<MultiGauge.Row<?>> times = new ArrayList<>();
      for (VmVolumes vmVolumes : VmVolumes.groupByPrefix(own.get()).values()) {
        Tags vm = Tags.of("vm", vmVolumes.prefix());
        var shortage = Optional.ofNullable(all.shortages().get(vmVolumes.vmUuid()));
        failures.add(
            MultiGauge.Row.of(vm, shortage.map(VmInfo.ScratchShortage::failures).orElse(0)));
        Optional.ofNullable(all.rehearsals().get(vmVolumes.prefix()))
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
  public Reply handle(VmCommand command)
      throws BackstayException, IOException, InterruptedException {
    if (!(command instanceof VmCommand.ListVms))
      libvirt.tools().requireInstalled(Libvirt.PACKAGE, Libvirt.PROGRAM);
    return switch (command) {
      case VmCommand.ListVms list -> list(list);
      case VmCommand.IncludeVm include -> new Reply.VmIncluded(include(include));
      case VmCommand.ExcludeVm exclude -> {
        settings.update(all -> {
          String key = exclude.uuid().orElse(VmSettingsStore.ALL);
          var before =
              all.selectionFor(key)
                  .orElse(VmSettingsStore.BackupSelection.INCLUDED.withName(exclude.name()));
          all.choices().put(key, before.withIncluded(false));
        });
        yield new Reply.Done();
      }
      case VmCommand.ListCaptures _ ->
          throw new IllegalArgumentException("the storage service lists the captures");
      case VmCommand.CheckCapture check -> new Reply.VmIncluded(checkCapture(check));
      case VmCommand.PauseBackups pause -> pauseBackups(pause);
      case VmCommand.CheckStandby check -> new Reply.VmRestorePlanned(restores.checkStandby(check));
      case VmCommand.PreviewVmRestore preview ->
          new Reply.VmRestorePlanned(restores.preview(preview));
      case VmCommand.PrepareVmRestore prepare ->
          new Reply.VmRestorePlanned(restores.prepare(prepare));
      case VmCommand.LaunchVm launch -> restores.launch(launch.run());
      case VmCommand.AbortVmRestore abandon -> {
        restores.abandon(abandon.run());
        yield new Reply.Done();
      }
    };
  }

  @Override
  public ChangeCapture newCapture(String uuid) {
    return captureOf(uuid);
  }

  private QemuChangeCapture captureOf(String uuid) {
    return new QemuChangeCapture(
        UUID.fromString(uuid).toString(), libvirt.tools(), settings, cuts, owner, env);
  }

  private List<String> checkCapture(VmCommand.CheckCapture check)
      throws BackstayException, IOException, InterruptedException {
    try (QemuChangeCapture capture = captureOf(check.uuid())) {
      Libvirt.VmDescription described =
          libvirt
              .describe(check.uuid())
              .orElseThrow(() ->
                  ErrorCode.NOT_FOUND.exception("libvirt no longer has the VM " + check.uuid()));
      try {
        return capture.check(described, check.targets());
      } catch (CannotFreezeException e) {
        throw ErrorCode.UNSUPPORTED
            .exception("the VM cannot be backed up continuously")
            .attempted("add the virtual machine " + described.vm().name())
            .found(e.getMessage())
            .next(e.nextStep());
      }
    }
  }

  /** A running cycle notices the setting, and releases the lock soon. */
  private Reply.Done pauseBackups(VmCommand.PauseBackups pause)
      throws IOException, InterruptedException {
    String uuid = pause.uuid();
    settings.update(all -> {
      all.pauses().put(uuid, env.now().plus(pause.duration()));
      all.pauses().values().removeIf(until -> !until.isAfter(env.now()));
    });
    if (pause.duration().isPositive())
      try (var _ = cuts.lock(uuid);
          QemuChangeCapture capture = captureOf(uuid)) {
        cuts.abortOpenCut(uuid);
        if (libvirt.findVm(uuid).filter(VirtualMachine::isRunning).isPresent())
          capture.removeLeftovers();
      }
    return new Reply.Done();
  }

  private Reply.Vms list(VmCommand.ListVms list) throws IOException, InterruptedException {
    if (!libvirt.tools().isInstalled(Libvirt.PROGRAM))
      return Reply.Vms.unavailable("virsh is not installed", false, List.of());
    VmBackupCoverageResolver coverage;
    try {
      coverage = coverage(list.fresh() ? inventory.listFresh() : inventory.listCached());
    } catch (IOException e) {
      return Reply.Vms.unavailable(String.valueOf(e.getMessage()), true, restores.activeJobs());
    }
    Collection<VolumeRecord> records = records();
    updateChoices(coverage, VmVolumes.groupByPrefix(records).values());
    List<String> detached =
        coverage.problems(own.get()).entrySet().stream()
            .filter(entry -> entry.getValue().kind() == ReportedProblem.Kind.DETACHED)
            .map(Map.Entry::getKey)
            .toList();
    return new Reply.Vms(
        coverage.vmInfo(records),
        detached,
        Optional.empty(),
        true,
        restores.activeJobs(),
        settings.get().rehearsals(),
        settings.get().standbyChecks(),
        settings
            .get()
            .selectionFor(VmSettingsStore.ALL)
            .filter(VmSettingsStore.BackupSelection::included)
            .isPresent());
  }

  private VmBackupCoverageResolver coverage(List<VmInventory.VmEntry> present) {
    return new VmBackupCoverageResolver(self.name(), present, settings.get());
  }

  private Collection<VolumeRecord> records() throws IOException, InterruptedException {
    return self.servers().fetchCatalog().volumes().values();
  }

  /** Records each VM's present name, and the choices that it has inherited. */
  private void updateChoices(VmBackupCoverageResolver coverage, Collection<VmVolumes> known)
      throws IOException {
    settings.update(all -> {
      VmBackupCoverageResolver now =
          new VmBackupCoverageResolver(self.name(), coverage.present(), all);
      for (VmInventory.VmEntry vmEntry : now.present()) {
        Optional<VmVolumes> volumes =
            now.volumesOf(vmEntry.vm(), known)
                .filter(vmVolumes -> vmVolumes.storageServer().equals(self.name()));
        if (volumes.isPresent())
          now.selectionFor(vmEntry.vm(), volumes)
              .ifPresent(
                  backupSelection -> all.choices().put(vmEntry.vm().uuid(), backupSelection));
      }
    });
  }

  @Override
  public Map<String, ReportedProblem> findDiskProblems(List<VolumeRecord> disks)
      throws InterruptedException {
    if (disks.isEmpty()) return Map.of();
    try {
      return coverage(inventory.listCached()).problems(own.get());
    } catch (IOException e) {
      return Map.of(); // The listing of the VMs reports this once for the whole host.
    }
  }

  private boolean isApproved(String volume, String path) throws IOException, InterruptedException {
    Optional<VmDisk> disk = VmDisk.parsePseudoPath(path);
    if (disk.isEmpty()) return restores.isPreparedRestorePath(volume, path);
    return isIncluded(inventory.listCached(), volume, disk.get())
        || isIncluded(inventory.listFresh(), volume, disk.get());
  }

  private boolean isIncluded(List<VmInventory.VmEntry> present, String volume, VmDisk disk)
      throws IOException, InterruptedException {
    return coverage(present).vmInfo(records()).stream()
        .filter(
            vm -> vm.uuid().equals(disk.uuid()) && vm.coverage() == VmInfo.BackupInclusion.INCLUDED)
        .filter(vm -> volume.equals(VmVolumes.volumeName(vm.prefix(), disk.target())))
        .anyMatch(vm -> disk.isVmDefinition() || vm.includedDisks().contains(disk));
  }

  /** Checks everything before it records anything, and returns warnings. */
  private List<String> include(VmCommand.IncludeVm wanted)
      throws BackstayException, IOException, InterruptedException {
    if (wanted.scratch().isPresent()) requireScratch(Path.of(wanted.scratch().get()));
    String key = wanted.uuid().orElse(VmSettingsStore.ALL);
    VmSettingsStore.BackupSelection before =
        settings.get().selectionFor(key).orElse(VmSettingsStore.BackupSelection.INCLUDED);
    Set<String> excluded = new TreeSet<>(wanted.excluded());
    List<String> warnings = new ArrayList<>();
    if (wanted.uuid().isPresent()) {
      VmBackupCoverageResolver coverage = coverage(inventory.listFresh());
      VmInventory.VmEntry vmEntry =
          coverage
              .findVm(key)
              .orElseThrow(
                  () -> ErrorCode.NOT_FOUND.exception("libvirt no longer has the VM " + key));
      VirtualMachine vm = vmEntry.vm();
      before =
          coverage
              .selectionFor(vm, coverage.volumesOf(vm, VmVolumes.groupByPrefix(records()).values()))
              .orElse(before.withName(vm.name()));
      excluded.addAll(
          wanted.only().isEmpty() ? before.excluded() : otherTargets(vm, wanted.only()));
      requireKnown(vmEntry, wanted, before);
      for (VirtualMachine.Disk disk : vm.disks())
        if (!excluded.contains(disk.target())) warnings.addAll(examine(vmEntry, disk));
    }
    var backupSelection =
        new VmSettingsStore.BackupSelection(
            before.name(),
            true,
            excluded,
            wanted.archives().isEmpty() ? before.archives() : wanted.archives(),
            wanted.scratch().isPresent() ? wanted.scratch() : before.scratch(),
            wanted.scratchBytesMax().isPresent()
                ? wanted.scratchBytesMax()
                : before.scratchBytesMax());
    settings.update(all -> all.choices().put(key, backupSelection));
    return warnings;
  }

  private static List<String> otherTargets(VirtualMachine vm, List<String> targets) {
    return vm.disks().stream()
        .map(VirtualMachine.Disk::target)
        .filter(target -> !targets.contains(target))
        .toList();
  }

  /** A mistyped name would exclude the wrong disks, or nothing. */
  private void requireKnown(
      VmInventory.VmEntry vmEntry,
      VmCommand.IncludeVm wanted,
      VmSettingsStore.BackupSelection before)
      throws BackstayException, IOException {
    List<String> disks = otherTargets(vmEntry.vm(), List.of());
    Set<String> parts = new TreeSet<>(disks);
    parts.addAll(before.excluded());
    parts.addAll(List.of("nvram", "tpm"));
    parts.addAll(libvirt.persistentDefinition(vmEntry.vm().uuid()).media().keySet());
    vmEntry.stateFiles().omissions().forEach(omittedDevice -> parts.add(omittedDevice.part()));
    Optional<String> unknown =
        Stream.concat(
                wanted.only().stream().filter(target -> !disks.contains(target)),
                wanted.excluded().stream().filter(part -> !parts.contains(part)))
            .findFirst();
    if (unknown.isEmpty()) return;
    throw ErrorCode.BAD_INPUT
        .exception("%s has no disk or part '%s'".formatted(vmEntry.vm().name(), unknown.get()))
        .found("its writable disks are " + String.join(", ", disks))
        .next("see: backstay vm list");
  }

  private List<String> examine(VmInventory.VmEntry vmEntry, VirtualMachine.Disk disk)
      throws BackstayException, IOException {
    VirtualMachine vm = vmEntry.vm();
    String leaveOut = "or leave the disk out with --exclude " + disk.target();
    if (vmEntry.problems().containsKey(disk.target()))
      throw unreadableError(vm, vmEntry.problems().get(disk.target()), "fix this, " + leaveOut);
    List<String> warnings = new ArrayList<>();
    if (disk.isEncrypted())
      warnings.add(
          "%s is encrypted, but its backups and restored copies are not: they contain the data as the guest sees it"
              .formatted(disk.target()));
    try {
      StoppedVmDisks.requireReadable(libvirt, vm, disk);
    } catch (CannotFreezeException e) {
      if (!vm.isRunning())
        throw unreadableError(vm, e.getMessage(), e.nextStep() + "; " + leaveOut);
      warnings.add("backups will fail while the VM is off. " + e.getMessage());
    }
    return warnings;
  }

  private static BackstayException unreadableError(VirtualMachine vm, String found, String next) {
    return ErrorCode.UNSUPPORTED
        .exception("a disk cannot be backed up")
        .attempted("add the virtual machine " + vm.name())
        .found(found)
        .next(next);
  }

  private void requireScratch(Path directory) throws BackstayException, IOException {
    VmRestorePaths.requireUsable(libvirt, directory, "--scratch");
    Path trial = Files.createTempFile(directory, ".backstay-", ".trial");
    try {
      BackupScratchFiles.allocate(libvirt, trial, 1);
    } catch (IOException e) {
      throw ErrorCode.UNUSABLE_PATH
          .exception("space cannot be allocated in advance in " + directory)
          .found(String.valueOf(e.getMessage()))
          .next("use --scratch with a directory on ext4, XFS or btrfs");
    } finally {
      Files.delete(trial);
    }
  }
}
