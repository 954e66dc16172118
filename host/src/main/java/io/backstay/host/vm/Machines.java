package io.backstay.host.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.GroupClient;
import io.backstay.client.status.StatusReport;
import io.backstay.host.vm.VirtualMachine.Disk;
import io.backstay.seam.UnusablePathException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Lists the virtual machines of this host, with the volumes that back up their disks. */
public final class Machines {
  /** Explains an empty list: an ordinary user sees only their own virtual machines. */
  public static final String NONE =
      "libvirt has no virtual machines for this user; to see system-wide VMs, run the group"
          + " as root";

  private Machines() {}

  public static List<Listed> list(Libvirt libvirt, GroupClient client)
      throws IOException, InterruptedException {
    Map<String, StatusReport.Volume> volumes = new TreeMap<>();
    for (StatusReport.Volume volume : client.status().report().volumes())
      volumes.put(volume.device(), volume);
    List<Listed> machines = new ArrayList<>();
    for (VirtualMachine machine : libvirt.machines())
      machines.add(listed(libvirt, machine, volumes));
    return machines;
  }

  /**
   * @param volume the volume that backs up the disk
   * @param newestRestorable newest restorable point of that volume
   * @param problem why libvirt cannot open the disk; if present, the size is 0
   */
  public record ListedDisk(
      String target,
      long sizeBytes,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> source,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> volume,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<StatusReport.Newest> newestRestorable,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> problem) {}

  public record Listed(String name, String uuid, boolean running, List<ListedDisk> disks) {}

  private static Listed listed(
      Libvirt libvirt, VirtualMachine machine, Map<String, StatusReport.Volume> volumes)
      throws IOException {
    List<ListedDisk> disks = new ArrayList<>();
    for (Disk disk : machine.disks()) {
      VmDisk identity = new VmDisk(machine.uuid(), disk.target());
      Optional<StatusReport.Volume> volume = Optional.ofNullable(volumes.get(identity.path()));
      long size = 0;
      Optional<String> problem = Optional.empty();
      try {
        size = libvirt.size(identity).orElse(0L);
      } catch (UnusablePathException e) {
        problem = Optional.of(e.getMessage());
      }
      disks.add(
          new ListedDisk(
              disk.target(),
              size,
              disk.source(),
              volume.map(StatusReport.Volume::name),
              volume.flatMap(StatusReport.Volume::newestRestorable),
              problem));
    }
    return new Listed(machine.name(), machine.uuid(), machine.isRunning(), disks);
  }
}
