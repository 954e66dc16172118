package io.backstay.host.vm;

import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Names the volumes of virtual machines: {@code PREFIX-vda}, {@code PREFIX-definition}. A VM's name
 * may contain any characters, so several VMs can map to the same prefix. A name is therefore only a
 * label; the UUID in the volume's device path identifies the VM (rule V6).
 *
 * @param all all volumes of the group
 */
record VolumeNames(Collection<ProtectionRecord> all) {
  private static final String DEFINITION = "-" + Definition.TARGET;
  private static final int PREFIX_CHARACTERS_MAX = Names.CHARACTERS_MAX - DEFINITION.length();
  private static final int UUID_CHARACTERS = 8;

  /** The volumes that hold the definitions of all VMs, by UUID. */
  Map<String, ProtectionRecord> definitions() {
    Map<String, ProtectionRecord> definitions = new TreeMap<>();
    for (ProtectionRecord record : all)
      VmDisk.at(record.device())
          .filter(VmDisk::isDefinition)
          .ifPresent(disk -> definitions.put(disk.uuid(), record));
    return definitions;
  }

  /** The prefix of the VM's existing volumes; if it has none, a prefix that is not in use. */
  String prefix(VirtualMachine machine) {
    Optional<ProtectionRecord> known = Optional.ofNullable(definitions().get(machine.uuid()));
    if (known.isPresent()) return prefix(known.get());
    String plain = plain(machine.name());
    List<String> wanted =
        Stream.concat(
                Stream.of(Definition.TARGET),
                machine.disks().stream().map(VirtualMachine.Disk::target))
            .map(target -> volume(plain, target))
            .toList();
    boolean isTaken =
        all.stream()
            .filter(record -> wanted.contains(record.volume()))
            .anyMatch(record ->
                VmDisk.at(record.device())
                    .filter(disk -> disk.uuid().equals(machine.uuid()))
                    .isEmpty());
    return isTaken ? unique(machine.name(), machine.uuid()) : plain;
  }

  static String prefix(ProtectionRecord definition) {
    return definition.volume().replaceFirst(DEFINITION + "$", "");
  }

  static String volume(String prefix, String target) {
    return Names.shortened(prefix + "-" + target, Names.CHARACTERS_MAX);
  }

  /** The UUIDs of the VMs that may have been added under this name. */
  List<String> candidates(String name) {
    return definitions().entrySet().stream()
        .filter(one ->
            List.of(plain(name), unique(name, one.getKey())).contains(prefix(one.getValue())))
        .map(Map.Entry::getKey)
        .toList();
  }

  private static String plain(String machine) {
    String name = machine.replaceAll("[^A-Za-z0-9_-]", "-").replaceAll("^[_-]+", "");
    return Names.shortened(name.isEmpty() ? "vm" : name, PREFIX_CHARACTERS_MAX);
  }

  private static String unique(String machine, String uuid) {
    return Names.shortened(
        plain(machine) + "-" + uuid.substring(0, UUID_CHARACTERS), PREFIX_CHARACTERS_MAX);
  }
}
