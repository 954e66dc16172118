package io.backstay.vm;

import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.VmDisk;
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
 * Decides which virtual machines of this host are backed up, and into which volumes (rule V14). A
 * pure function of what libvirt, the operators and the catalog say.
 *
 * @param self this storage server
 */
record Coverage(String self, List<Inventory.Seen> present, MachineSettings.Content settings) {

  /**
   * @param records all volumes of the group
   */
  List<MachineFacts> facts(Collection<ProtectionRecord> records) {
    Collection<MachineVolumes> known = MachineVolumes.in(records).values();
    Set<String> taken = new HashSet<>();
    for (ProtectionRecord record : records)
      if (Names.isTarget(record.volume().substring(record.volume().lastIndexOf('-') + 1)))
        taken.add(MachineVolumes.prefixOf(record.volume()));
    Map<String, ProtectionRecord> byName = new HashMap<>();
    records.forEach(record -> byName.put(record.volume(), record));
    List<MachineFacts> facts = new ArrayList<>();
    for (Inventory.Seen seen : present) {
      VirtualMachine machine = seen.machine();
      Optional<MachineVolumes> volumes = volumesOf(machine, known);
      List<String> prefixes = MachineVolumes.prefixesFor(machine.name(), machine.uuid());
      String prefix =
          volumes
              .map(MachineVolumes::prefix)
              .orElse(
                  taken.contains(prefixes.getFirst()) ? prefixes.getLast() : prefixes.getFirst());
      Optional<MachineSettings.Choice> choice = choice(machine, volumes);
      if (choice.filter(MachineSettings.Choice::included).isPresent()) taken.add(prefix);
      facts.add(facts(seen, prefix, choice, byName));
    }
    return facts;
  }

  /** The VM's own volumes, or those of a VM that had its name and no longer exists. */
  Optional<MachineVolumes> volumesOf(VirtualMachine machine, Collection<MachineVolumes> known) {
    return known.stream()
        .filter(volumes -> volumes.uuid().equals(machine.uuid()))
        .findFirst()
        .or(() ->
            known.stream()
                .filter(volumes -> volumes.storage().equals(self))
                .filter(volumes -> successor(volumes.uuid()).equals(Optional.of(machine)))
                .findFirst());
  }

  private Optional<VirtualMachine> successor(String uuid) {
    if (find(uuid).isPresent()) return Optional.empty();
    Optional<String> name = settings.choice(uuid).map(MachineSettings.Choice::name);
    return present.stream()
        .map(Inventory.Seen::machine)
        .filter(machine -> name.equals(Optional.of(machine.name())))
        .findFirst();
  }

  Optional<Inventory.Seen> find(String uuid) {
    return present.stream().filter(seen -> seen.machine().uuid().equals(uuid)).findFirst();
  }

  Optional<MachineSettings.Choice> choice(
      VirtualMachine machine, Optional<MachineVolumes> volumes) {
    return settings
        .choice(machine.uuid())
        // A VM that replaces another of the same name is backed up if the old one was. If the old
        // one was excluded, that choice is ignored, because the two VMs may be unrelated.
        .or(() ->
            volumes
                .flatMap(one -> settings.choice(one.uuid()))
                .filter(MachineSettings.Choice::included))
        .or(() ->
            settings
                .choice(MachineSettings.ALL)
                .filter(MachineSettings.Choice::included)
                // The host's scratch settings are not copied, so that later changes apply too.
                .map(all ->
                    new MachineSettings.Choice(
                        "", true, Set.of(), all.archives(), Optional.empty(), Optional.empty())))
        .map(choice -> choice.named(machine.name()));
  }

  private MachineFacts facts(
      Inventory.Seen seen,
      String prefix,
      Optional<MachineSettings.Choice> choice,
      Map<String, ProtectionRecord> records) {
    VirtualMachine machine = seen.machine();
    Set<String> excluded = choice.map(MachineSettings.Choice::excluded).orElse(Set.of());
    List<MachineFacts.Disk> disks = new ArrayList<>();
    for (VirtualMachine.Disk disk : machine.disks()) {
      String target = disk.target();
      Optional<String> conflict =
          Optional.ofNullable(records.get(MachineVolumes.volume(prefix, target)))
              .filter(record -> VmDisk.at(record.device()).isEmpty())
              .map(record -> "the name %s belongs to another volume".formatted(record.volume()));
      disks.add(
          new MachineFacts.Disk(
              target,
              Optional.ofNullable(seen.sizes().get(target)),
              disk.source(),
              excluded.contains(target),
              Optional.ofNullable(seen.problems().get(target)).or(() -> conflict)));
    }
    return new MachineFacts(
        machine.name(),
        machine.uuid(),
        machine.isRunning(),
        choice
            .map(one ->
                one.included() ? MachineFacts.Coverage.INCLUDED : MachineFacts.Coverage.EXCLUDED)
            .orElse(MachineFacts.Coverage.UNDECIDED),
        prefix,
        choice.map(MachineSettings.Choice::archives).orElse(List.of()),
        disks,
        seen.accessories().words(),
        Stream.concat(seen.accessories().omissions().stream(), failures(machine))
            .filter(one -> !excluded.contains(one.part()))
            .toList(),
        Optional.ofNullable(settings.shortages().get(machine.uuid())),
        Optional.ofNullable(settings.rehearsals().get(prefix)));
  }

  private Stream<MachineFacts.Omission> failures(VirtualMachine machine) {
    return Stream.concat(
            machine.disks().stream().map(VirtualMachine.Disk::target), Stream.of(VmDisk.DEFINITION))
        .flatMap(target ->
            Stream.ofNullable(settings.failures().get(new VmDisk(machine.uuid(), target).path()))
                .map(failure ->
                    new MachineFacts.Omission(target, "its last backup failed: " + failure)));
  }

  /**
   * The volumes whose VM or disk is not there, or is no longer wanted.
   *
   * @param own all volumes of this server
   */
  Map<String, ReportedProblem> troubles(Collection<ProtectionRecord> own) {
    Map<String, MachineVolumes> machines = MachineVolumes.in(own);
    Map<String, ReportedProblem> troubles = new TreeMap<>();
    for (ProtectionRecord record : own) {
      Optional<String> uuid =
          Optional.ofNullable(machines.get(MachineVolumes.prefixOf(record.volume())))
              .map(MachineVolumes::uuid);
      VmDisk.at(record.device())
          .flatMap(disk -> trouble(disk, uuid))
          .ifPresent(trouble -> troubles.put(record.volume(), trouble));
    }
    return troubles;
  }

  /**
   * @param current the VM to which the volume's definition belongs; empty if it has moved away
   */
  private Optional<ReportedProblem> trouble(VmDisk disk, Optional<String> current) {
    String uuid = current.orElse(disk.uuid());
    Optional<MachineSettings.Choice> choice = settings.choice(uuid);
    if (choice.filter(one -> !one.included() || one.excluded().contains(disk.target())).isPresent())
      return detached("an operator has excluded it");
    if (current.isEmpty() && choice.isPresent())
      return detached("its VM has moved to another host");
    Optional<VirtualMachine> machine =
        find(uuid).map(Inventory.Seen::machine).or(() -> successor(uuid));
    if (machine.isEmpty())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.DEVICE_GONE,
              "libvirt no longer has the VM "
                  + choice.map(MachineSettings.Choice::name).orElse(uuid)));
    return disk.isDefinition() || machine.get().disk(disk.target()).isPresent()
        ? Optional.empty()
        : detached("%s no longer has disk %s".formatted(machine.get().name(), disk.target()));
  }

  private static Optional<ReportedProblem> detached(String reason) {
    return Optional.of(new ReportedProblem(ReportedProblem.Kind.DETACHED, reason));
  }
}
