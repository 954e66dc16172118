package io.backstay.workflow.vm;

import io.backstay.model.MachineVolumes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import java.util.List;
import java.util.stream.Stream;

/**
 * Where a virtual machine is restored or rehearsed (rule V13). The storage server chooses the
 * moment, because only it reads the definition.
 *
 * @param volume the volume of the VM's definition
 * @param address of the storage server, as host:port
 * @param elsewhere the VM's volumes that this server does not back up
 */
public record MachinePlan(
    Head head, String volume, String storage, String address, String host, List<String> elsewhere)
    implements Plan {

  /**
   * @param storage server name; null for the one that backs up the VM
   * @throws RefusedException {@code unknown-volume} or {@code unknown-server}
   */
  public static MachinePlan choose(Head head, CatalogView view, String volume, String storage)
      throws RefusedException {
    MachineVolumes machine =
        MachineVolumes.in(view.volumes().values()).get(MachineVolumes.prefixOf(volume));
    if (machine == null || !machine.definition().volume().equals(volume))
      throw new RefusedException(
          Refusal.of(RefusalCode.UNKNOWN_VOLUME, volume + " is not the definition of a VM")
              .next("see: backstay vm list"));
    ServerRecord server =
        new GroupServers(view).named(storage == null ? machine.storage() : storage, Role.STORAGE);
    List<String> elsewhere =
        Stream.concat(Stream.of(VmDisk.DEFINITION), machine.disks().keySet().stream())
            .filter(target -> !machine.reads(server.name(), new VmDisk(machine.uuid(), target)))
            .map(target -> MachineVolumes.volume(machine.prefix(), target))
            .toList();
    return new MachinePlan(head, volume, server.name(), server.address(), server.node(), elsewhere);
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String words() {
    return "restore the VM %s on %s".formatted(MachineVolumes.prefixOf(volume), host);
  }
}
