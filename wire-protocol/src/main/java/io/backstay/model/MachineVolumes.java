package io.backstay.model;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The volumes of one virtual machine: {@code PREFIX-definition}, {@code PREFIX-vda} and so on. The
 * prefix is derived from the VM's name when it is added, and is kept if the VM is renamed, defined
 * again or moved (rule V14). The definition's record says which VM the volumes belong to now.
 *
 * @param disks by target; includes disks that the VM no longer has
 */
public record MachineVolumes(ProtectionRecord definition, Map<String, ProtectionRecord> disks) {
  private static final String ENDING = "-" + VmDisk.DEFINITION;
  private static final int PREFIX_CHARACTERS_MAX = Names.CHARACTERS_MAX - ENDING.length();
  private static final int UUID_CHARACTERS = 8;

  /** All virtual machines among the records, by prefix. */
  public static SortedMap<String, MachineVolumes> in(Collection<ProtectionRecord> records) {
    SortedMap<String, MachineVolumes> machines = new TreeMap<>();
    for (ProtectionRecord record : records)
      if (isDefinition(record))
        machines.put(prefixOf(record.volume()), new MachineVolumes(record, new TreeMap<>()));
    for (ProtectionRecord record : records)
      VmDisk.at(record.device())
          .filter(disk -> !disk.isDefinition() && record.volume().endsWith("-" + disk.target()))
          .ifPresent(disk ->
              Optional.ofNullable(machines.get(prefixOf(record.volume())))
                  .ifPresent(machine -> machine.disks.put(disk.target(), record)));
    return machines;
  }

  public static boolean isDefinition(ProtectionRecord record) {
    return record.volume().endsWith(ENDING)
        && VmDisk.at(record.device()).filter(VmDisk::isDefinition).isPresent();
  }

  /** "web" for "web-vda". */
  public static String prefixOf(String volume) {
    return volume.substring(0, Math.max(0, volume.lastIndexOf('-')));
  }

  public static String volume(String prefix, String target) {
    return prefix + "-" + target;
  }

  /**
   * The prefixes that a VM may get, in order of preference. A VM's name may contain any characters,
   * so several VMs can compete for the first one.
   */
  public static List<String> prefixesFor(String name, String uuid) {
    String valid = name.replaceAll("[^A-Za-z0-9_-]", "-").replaceAll("^[_-]+", "");
    String plain = valid.isEmpty() ? "vm" : valid;
    return Stream.of(plain, plain + "-" + uuid.substring(0, UUID_CHARACTERS))
        .map(prefix -> Names.shortened(prefix, PREFIX_CHARACTERS_MAX))
        .toList();
  }

  public String prefix() {
    return prefixOf(definition.volume());
  }

  public String uuid() {
    return VmDisk.at(definition.device()).orElseThrow().uuid();
  }

  /** The storage server that reads the VM. */
  public String storage() {
    return definition.storage();
  }

  /** Whether the target, which may be the definition, is backed up from this VM and server. */
  public boolean reads(String server, VmDisk disk) {
    ProtectionRecord record = disk.isDefinition() ? definition : disks.get(disk.target());
    return record != null && record.storage().equals(server) && record.device().equals(disk.path());
  }
}
