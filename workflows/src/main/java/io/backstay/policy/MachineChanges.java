package io.backstay.policy;

import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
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
 * The changes that make a group's volumes follow its virtual machines (rule V14).
 *
 * @param heard the VMs of the storage servers that responded
 */
public record MachineChanges(CatalogView view, Map<String, Reply.Machines> heard) {

  /**
   * A volume that must be added, or must read another VM or host.
   *
   * @param archives for a new volume; empty to let Backstay choose
   */
  public record Change(
      String volume, boolean isNew, ServerRecord storage, VmDisk disk, List<String> archives) {}

  /**
   * The next changes for the selected VMs. A VM's definition changes first, and its disks in a
   * second round, because they get the archives that were chosen for the definition.
   *
   * @param isSelected tests the volume of a VM's definition
   */
  public List<Change> next(Predicate<String> isSelected) {
    Map<String, MachineVolumes> known = MachineVolumes.in(view.volumes().values());
    Map<String, Change> changes = new LinkedHashMap<>();
    new TreeMap<>(heard)
        .forEach((storage, listed) -> {
          for (MachineFacts machine : listed.machines())
            if (machine.coverage() == MachineFacts.Coverage.INCLUDED
                && isSelected.test(MachineVolumes.volume(machine.prefix(), VmDisk.DEFINITION)))
              of(view.server(storage).orElseThrow(), machine, known.get(machine.prefix()))
                  .forEach(change -> changes.putIfAbsent(change.volume(), change));
        });
    return List.copyOf(changes.values());
  }

  /**
   * @param volumes null if the VM has none
   */
  private List<Change> of(ServerRecord storage, MachineFacts machine, MachineVolumes volumes) {
    VmDisk definition = new VmDisk(machine.uuid(), VmDisk.DEFINITION);
    String volume = MachineVolumes.volume(machine.prefix(), VmDisk.DEFINITION);
    if (volumes == null)
      return List.of(new Change(volume, true, storage, definition, machine.archives()));
    if (!volumes.reads(storage.name(), definition))
      return mayTakeOver(storage, machine, volumes)
          ? List.of(new Change(volume, false, storage, definition, List.of()))
          : List.of();
    return machine.wanted().stream()
        .filter(disk -> !volumes.reads(storage.name(), disk))
        .map(disk ->
            new Change(
                MachineVolumes.volume(machine.prefix(), disk.target()),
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
  private boolean mayTakeOver(ServerRecord storage, MachineFacts machine, MachineVolumes volumes) {
    if (volumes.storage().equals(storage.name())) return true;
    return volumes.uuid().equals(machine.uuid())
        && Optional.ofNullable(heard.get(volumes.storage()))
            .filter(former -> former.trouble().isEmpty() && former.find(machine.uuid()).isEmpty())
            .isPresent();
  }

  /** The selected volumes, and all disks of the VMs whose definition is selected. */
  public SortedSet<String> withDisks(Collection<String> selected) {
    SortedSet<String> all = new TreeSet<>(selected);
    for (MachineVolumes machine : MachineVolumes.in(view.volumes().values()).values())
      if (all.contains(machine.definition().volume()))
        machine.disks().values().forEach(disk -> all.add(disk.volume()));
    return all;
  }

  /** The volumes that need no backups: excluded, detached, or left behind when their VM moved. */
  public Set<String> detached() {
    Set<String> detached = new TreeSet<>();
    heard.forEach((storage, listed) -> {
      for (String volume : listed.detached())
        if (view.volumes().containsKey(volume)
            && view.volumes().get(volume).storage().equals(storage)) detached.add(volume);
    });
    for (MachineVolumes machine : MachineVolumes.in(view.volumes().values()).values())
      machine
          .disks()
          .forEach((target, record) -> {
            if (!machine.reads(machine.storage(), new VmDisk(machine.uuid(), target)))
              detached.add(record.volume());
          });
    return detached;
  }
}
