package io.backstay.vm;

import io.backstay.model.Names;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.ReportedProblem;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Decides which virtual machines of this host are backed up, and into which volumes. A pure
 * function of what libvirt, the operators and the catalog say.
 *
 * @param self this storage server
 */
record VmBackupCoverageResolver(
    String self,
    List<VmInventory.VmEntry> present,
    VmSettingsStore.SelectionsAndOutcomes settings) {

  /**
   * @param records all volumes of the group
   */
  List<VmInfo> vmInfo(Collection<VolumeRecord> records) {
    Collection<VmVolumes> known = VmVolumes.groupByPrefix(records).values();
    Set<String> taken = new HashSet<>();
    for (VolumeRecord record : records)
      if (Names.isSelectableVmDiskName(
          record.volume().substring(record.volume().lastIndexOf('-') + 1)))
        taken.add(VmVolumes.prefixOf(record.volume()));
    Map<String, VolumeRecord> byName = new HashMap<>();
    records.forEach(record -> byName.put(record.volume(), record));
    List<VmInfo> info = new ArrayList<>();
    for (VmInventory.VmEntry vmEntry : present) {
      VirtualMachine vm = vmEntry.vm();
      Optional<VmVolumes> volumes = volumesOf(vm, known);
      List<String> prefixes = VmVolumes.candidatePrefixes(vm.name(), vm.uuid());
      String prefix =
          volumes
              .map(VmVolumes::prefix)
              .orElse(
                  taken.contains(prefixes.getFirst()) ? prefixes.getLast() : prefixes.getFirst());
      Optional<VmSettingsStore.BackupSelection> choice = selectionFor(vm, volumes);
      if (choice.filter(VmSettingsStore.BackupSelection::included).isPresent()) taken.add(prefix);
      info.add(vmInfo(vmEntry, prefix, choice, byName));
    }
    return info;
  }

  /** The VM's own volumes, or those of a VM that had its name and no longer exists. */
  Optional<VmVolumes> volumesOf(VirtualMachine vm, Collection<VmVolumes> known) {
    return known.stream()
        .filter(volumes -> volumes.vmUuid().equals(vm.uuid()))
        .findFirst()
        .or(() ->
            known.stream()
                .filter(volumes -> volumes.storageServer().equals(self))
                .filter(volumes -> successor(volumes.vmUuid()).equals(Optional.of(vm)))
                .findFirst());
  }

  private Optional<VirtualMachine> successor(String uuid) {
    if (findVm(uuid).isPresent()) return Optional.empty();
    Optional<String> name = settings.selectionFor(uuid).map(VmSettingsStore.BackupSelection::name);
    return present.stream()
        .map(VmInventory.VmEntry::vm)
        .filter(vm -> name.equals(Optional.of(vm.name())))
        .findFirst();
  }

  Optional<VmInventory.VmEntry> findVm(String uuid) {
    return present.stream().filter(vmEntry -> vmEntry.vm().uuid().equals(uuid)).findFirst();
  }

  Optional<VmSettingsStore.BackupSelection> selectionFor(
      VirtualMachine vm, Optional<VmVolumes> volumes) {
    return settings
        .selectionFor(vm.uuid())
        // A VM that replaces another of the same name is backed up if the old one was. If the old
        // one was excluded, that choice is ignored, because the two VMs may be unrelated.
        .or(() ->
            volumes
                .flatMap(vmVolumes -> settings.selectionFor(vmVolumes.vmUuid()))
                .filter(VmSettingsStore.BackupSelection::included))
        .or(() ->
            settings
                .selectionFor(VmSettingsStore.ALL)
                .filter(VmSettingsStore.BackupSelection::included)
                // The host's scratch settings are not copied, so that later changes apply too.
                .map(all ->
                    new VmSettingsStore.BackupSelection(
                        "", true, Set.of(), all.archives(), Optional.empty(), Optional.empty())))
        .map(backupSelection -> backupSelection.withName(vm.name()));
  }

  private VmInfo vmInfo(
      VmInventory.VmEntry vmEntry,
      String prefix,
      Optional<VmSettingsStore.BackupSelection> choice,
      Map<String, VolumeRecord> records) {
    VirtualMachine vm = vmEntry.vm();
    Set<String> excluded = choice.map(VmSettingsStore.BackupSelection::excluded).orElse(Set.of());
    List<VmInfo.Disk> disks = new ArrayList<>();
    for (VirtualMachine.Disk disk : vm.disks()) {
      String target = disk.target();
      Optional<String> conflict =
          Optional.ofNullable(records.get(VmVolumes.volumeName(prefix, target)))
              .filter(record -> VmDisk.parsePseudoPath(record.device()).isEmpty())
              .map(record -> "the name %s belongs to another volume".formatted(record.volume()));
      disks.add(
          new VmInfo.Disk(
              target,
              Optional.ofNullable(vmEntry.sizes().get(target)),
              disk.source(),
              excluded.contains(target),
              Optional.ofNullable(vmEntry.problems().get(target)).or(() -> conflict)));
    }
    return new VmInfo(
        vm.name(),
        vm.uuid(),
        vm.isRunning(),
        choice
            .map(selection ->
                selection.included()
                    ? VmInfo.BackupInclusion.INCLUDED
                    : VmInfo.BackupInclusion.EXCLUDED)
            .orElse(VmInfo.BackupInclusion.UNDECIDED),
        prefix,
        choice.map(VmSettingsStore.BackupSelection::archives).orElse(List.of()),
        disks,
        vmEntry.stateFiles().descriptions(),
        Stream.concat(vmEntry.stateFiles().omissions().stream(), failures(vm))
            .filter(device -> !excluded.contains(device.part()))
            .toList(),
        Optional.ofNullable(settings.shortages().get(vm.uuid())),
        Optional.ofNullable(settings.rehearsals().get(prefix)),
        choice
            .map(selection ->
                new VmInfo.Options(
                    excluded.stream().sorted().toList(),
                    selection.scratch(),
                    selection.scratchBytesMax()))
            .orElse(VmInfo.Options.NONE));
  }

  private Stream<VmInfo.OmittedDevice> failures(VirtualMachine vm) {
    return Stream.concat(
            vm.disks().stream().map(VirtualMachine.Disk::target), Stream.of(VmDisk.DEFINITION))
        .flatMap(target ->
            Stream.ofNullable(settings.failures().get(new VmDisk(vm.uuid(), target).pseudoPath()))
                .map(failure ->
                    new VmInfo.OmittedDevice(target, "its last backup failed: " + failure)));
  }

  /**
   * The volumes whose VM or disk is not there, or is no longer wanted.
   *
   * @param own all volumes of this server
   */
  Map<String, ReportedProblem> problems(Collection<VolumeRecord> own) {
    Map<String, VmVolumes> vms = VmVolumes.groupByPrefix(own);
    Map<String, ReportedProblem> problems = new TreeMap<>();
    for (VolumeRecord record : own) {
      Optional<String> uuid =
          Optional.ofNullable(vms.get(VmVolumes.prefixOf(record.volume()))).map(VmVolumes::vmUuid);
      VmDisk.parsePseudoPath(record.device())
          .flatMap(disk -> problem(disk, uuid))
          .ifPresent(problem -> problems.put(record.volume(), problem));
    }
    return problems;
  }

  /**
   * @param current the VM to which the volume's definition belongs; empty if it has moved away
   */
  private Optional<ReportedProblem> problem(VmDisk disk, Optional<String> current) {
    String uuid = current.orElse(disk.uuid());
    Optional<VmSettingsStore.BackupSelection> choice = settings.selectionFor(uuid);
    if (choice
        .filter(selection -> !selection.included() || selection.excluded().contains(disk.target()))
        .isPresent()) return detachedProblem("an operator has excluded it");
    if (current.isEmpty() && choice.isPresent())
      return detachedProblem("its VM has moved to another host");
    Optional<VirtualMachine> vm =
        findVm(uuid).map(VmInventory.VmEntry::vm).or(() -> successor(uuid));
    if (vm.isEmpty())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.DEVICE_GONE,
              "libvirt no longer has the VM "
                  + choice.map(VmSettingsStore.BackupSelection::name).orElse(uuid)));
    return disk.isVmDefinition() || vm.get().disk(disk.target()).isPresent()
        ? Optional.empty()
        : detachedProblem("%s no longer has disk %s".formatted(vm.get().name(), disk.target()));
  }

  private static Optional<ReportedProblem> detachedProblem(String reason) {
    return Optional.of(new ReportedProblem(ReportedProblem.Kind.DETACHED, reason));
  }
}
