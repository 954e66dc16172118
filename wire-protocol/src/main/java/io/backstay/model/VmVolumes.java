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
 * again or moved. The definition's record says which VM the volumes belong to now.
 *
 * @param disks by target; includes disks that the VM no longer has
 */
public record VmVolumes(VolumeRecord definition, Map<String, VolumeRecord> disks) {
  private static final String SUFFIX = "-" + VmDisk.DEFINITION;
  private static final int PREFIX_CHARACTERS_MAX = Names.CHARACTERS_MAX - SUFFIX.length();
  private static final int UUID_CHARACTERS = 8;

  /** All virtual machines among the records, by prefix. */
  public static SortedMap<String, VmVolumes> groupByPrefix(Collection<VolumeRecord> records) {
    SortedMap<String, VmVolumes> vms = new TreeMap<>();
    for (VolumeRecord record : records)
      if (isDefinitionVolume(record))
        vms.put(prefixOf(record.volume()), new VmVolumes(record, new TreeMap<>()));
    for (VolumeRecord record : records)
      VmDisk.parsePseudoPath(record.device())
          .filter(disk -> !disk.isVmDefinition() && record.volume().endsWith("-" + disk.target()))
          .ifPresent(disk ->
              Optional.ofNullable(vms.get(prefixOf(record.volume())))
                  .ifPresent(vm -> vm.disks.put(disk.target(), record)));
    return vms;
  }

  public static boolean isDefinitionVolume(VolumeRecord record) {
    return record.volume().endsWith(SUFFIX)
        && VmDisk.parsePseudoPath(record.device()).filter(VmDisk::isVmDefinition).isPresent();
  }

  /** "web" for "web-vda". */
  public static String prefixOf(String volume) {
    return volume.substring(0, Math.max(0, volume.lastIndexOf('-')));
  }

  public static String volumeName(String prefix, String target) {
    return prefix + "-" + target;
  }

  /**
   * The prefixes that a VM may get, in order of preference. A VM's name may contain any characters,
   * so several VMs can compete for the first one.
   */
  public static List<String> candidatePrefixes(String name, String uuid) {
    String valid = name.replaceAll("[^A-Za-z0-9_-]", "-").replaceAll("^[_-]+", "");
    String plain = valid.isEmpty() ? "vm" : valid;
    return Stream.of(plain, plain + "-" + uuid.substring(0, UUID_CHARACTERS))
        .map(prefix -> Names.shortenWithChecksum(prefix, PREFIX_CHARACTERS_MAX))
        .toList();
  }

  public String prefix() {
    return prefixOf(definition.volume());
  }

  /** The disks' volumes, followed by the definition's. */
  public List<VolumeRecord> all() {
    return Stream.concat(disks.values().stream(), Stream.of(definition)).toList();
  }

  public String vmUuid() {
    return VmDisk.parsePseudoPath(definition.device()).orElseThrow().uuid();
  }

  /** The storage server that reads the VM. */
  public String storageServer() {
    return definition.storage();
  }

  /** Whether the target, which may be the definition, is backed up from this VM and server. */
  public boolean isBackedUpFrom(String server, VmDisk disk) {
    VolumeRecord record = disk.isVmDefinition() ? definition : disks.get(disk.target());
    return record != null
        && record.storage().equals(server)
        && record.device().equals(disk.pseudoPath());
  }
}
