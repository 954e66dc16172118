package io.backstay.policy;

import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The changes that make a group's volumes follow its virtual machines.
 *
 * @param replies the VMs of the storage servers that responded
 */
public record VmVolumeReconciler(CatalogView view, Map<String, Reply.Vms> replies) {

  /**
   * A volume that must be added, or must read another VM or host.
   *
   * @param archives for a new volume; empty to let Backstay choose
   */
  public record VolumeChange(
      String volume, boolean isNew, ServerRecord storage, VmDisk disk, List<String> archives) {}

  /**
   * The next changes for the selected VMs. A VM's definition changes first, and its disks in a
   * second round, because they get the archives that were chosen for the definition.
   *
   * @param isSelected tests the volume of a VM's definition
   */
  public List<VolumeChange> nextChanges(Predicate<String> isSelected) {
    Map<String, VmVolumes> known = VmVolumes.groupByPrefix(view.volumes().values());
    Map<String, VolumeChange> changes = new LinkedHashMap<>();
    new TreeMap<>(replies)
        .forEach((storage, listed) -> {
          for (VmInfo vm : listed.vms())
            if (vm.coverage() == VmInfo.BackupInclusion.INCLUDED
                && isSelected.test(VmVolumes.volumeName(vm.prefix(), VmDisk.DEFINITION)))
              changesFor(view.findServer(storage).orElseThrow(), vm, known.get(vm.prefix()))
                  .forEach(change -> changes.putIfAbsent(change.volume(), change));
        });
    return List.copyOf(changes.values());
  }

  /**
   * @param volumes null if the VM has none
   */
  private List<VolumeChange> changesFor(ServerRecord storage, VmInfo vm, VmVolumes volumes) {
    VmDisk definition = new VmDisk(vm.uuid(), VmDisk.DEFINITION);
    String volume = VmVolumes.volumeName(vm.prefix(), VmDisk.DEFINITION);
    if (volumes == null)
      return List.of(new VolumeChange(volume, true, storage, definition, vm.archives()));
    if (!volumes.isBackedUpFrom(storage.name(), definition))
      return mayTakeOver(storage, vm, volumes)
          ? List.of(new VolumeChange(volume, false, storage, definition, List.of()))
          : List.of();
    return vm.includedDisks().stream()
        .filter(disk -> !volumes.isBackedUpFrom(storage.name(), disk))
        .map(disk ->
            new VolumeChange(
                VmVolumes.volumeName(vm.prefix(), disk.target()),
                !volumes.disks().containsKey(disk.target()),
                storage,
                disk,
                volumes.definition().archives()))
        .toList();
  }

  /**
   * A VM that was defined again keeps its volumes. So does one that has migrated, but only if its
   * former host confirms that it has left: otherwise, two hosts would take turns.
   */
  private boolean mayTakeOver(ServerRecord storage, VmInfo vm, VmVolumes volumes) {
    if (volumes.storageServer().equals(storage.name())) return true;
    return volumes.vmUuid().equals(vm.uuid())
        && Optional.ofNullable(replies.get(volumes.storageServer()))
            .filter(former -> former.error().isEmpty() && former.find(vm.uuid()).isEmpty())
            .isPresent();
  }

  /** The selected volumes, and all disks of the VMs whose definition is selected. */
  public SortedSet<String> includeVmDisks(Collection<String> selected) {
    SortedSet<String> all = new TreeSet<>(selected);
    for (VmVolumes vm : VmVolumes.groupByPrefix(view.volumes().values()).values())
      if (all.contains(vm.definition().volume()))
        vm.disks().values().forEach(disk -> all.add(disk.volume()));
    return all;
  }

  /** The volumes that need no backups: excluded, detached, or left behind when their VM moved. */
  public Set<String> volumesNeedingNoBackup() {
    Set<String> detached = new TreeSet<>();
    replies.forEach((storage, listed) -> {
      for (String volume : listed.detached())
        if (view.volumes().containsKey(volume)
            && view.volumes().get(volume).storage().equals(storage)) detached.add(volume);
    });
    for (VmVolumes vm : VmVolumes.groupByPrefix(view.volumes().values()).values())
      vm.disks()
          .forEach((target, record) -> {
            if (!vm.isBackedUpFrom(vm.storageServer(), new VmDisk(vm.vmUuid(), target)))
              detached.add(record.volume());
          });
    return detached;
  }
}
