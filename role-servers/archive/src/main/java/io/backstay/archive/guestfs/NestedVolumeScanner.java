package io.backstay.archive.guestfs;

import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds what only the appliance can see on a disk: logical volumes and Btrfs subvolumes. */
final class NestedVolumeScanner {
  static final String LVM = "LVM2_member";
  private static final String BTRFS = "btrfs";
  private static final int VOLUMES_MAX = 256;

  /**
   * Prints the name, size, device and content of each logical volume, except for thin pools. A
   * volume that is partly on another disk is not read, even if LVM could fill the gaps.
   */
  private static final String LOGICAL_VOLUMES =
      """
      all=$(lvm lvs --noheadings --units b --nosuffix -o lv_full_name,lv_size,lv_dm_path,lv_attr) || exit
      echo "$all" | while read -r name size device attributes; do
        case $attributes in
          '' | t*) ;;
          ????????p*) echo "$name $size $device incomplete" ;;
          *) [ -e "$device" ] || lvm lvchange -ay -K "$name" >&2
             echo "$name $size $device $(blkid -p -o value -s TYPE "$device")" ;;
        esac
      done\
      """;

  private static final Pattern LINE =
      Pattern.compile("^(\\S+/\\S+) (\\d{1,18}) (\\S+) (\\S*)$", Pattern.MULTILINE);

  private final AppliancePool.Slot slot;
  private final SequencedMap<Partition, ApplianceFileReader> found = new LinkedHashMap<>();

  private NestedVolumeScanner(AppliancePool.Slot slot) {
    this.slot = slot;
  }

  static boolean mayContainVolumes(Partition partition) {
    return partition.type().filter(Set.of(LVM, BTRFS)::contains).isPresent();
  }

  static SequencedMap<Partition, ApplianceFileReader> scan(
      AppliancePool.Slot slot, List<Partition> partitions)
      throws BackstayException, IOException, InterruptedException {
    NestedVolumeScanner volumes = new NestedVolumeScanner(slot);
    for (Partition partition : partitions)
      volumes.addSubvolumes(partition, ApplianceFileReader.of(slot, partition));
    if (partitions.stream().anyMatch(partition -> partition.type().equals(Optional.of(LVM))))
      volumes.addLogicalVolumes();
    return volumes.found;
  }

  private void addLogicalVolumes() throws BackstayException, IOException, InterruptedException {
    for (Matcher line =
            LINE.matcher(GuestPaths.decode(slot.ensureStarted().runScript(LOGICAL_VOLUMES)));
        line.find(); ) {
      String type = line.group(4);
      Partition volume =
          new Partition(
              line.group(1),
              Long.parseLong(line.group(2)),
              Optional.of(type).filter(_ -> !type.isEmpty()),
              Optional.empty());
      ApplianceFileReader files =
          new ApplianceFileReader(slot, line.group(3), type, Optional.empty());
      add(volume, files);
      addSubvolumes(volume, files);
    }
  }

  private void addSubvolumes(Partition whole, ApplianceFileReader files)
      throws BackstayException, IOException, InterruptedException {
    if (!files.type().equals(BTRFS)) return;
    for (String name : files.subvolumes())
      add(
          new Partition(whole.name() + ":" + name, whole.sizeBytes(), whole.type(), whole.label()),
          files.withSubvolume(name));
  }

  private void add(Partition volume, ApplianceFileReader files) {
    if (found.size() < VOLUMES_MAX) found.put(volume, files);
  }
}
