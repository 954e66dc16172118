package io.backstay.workflow.vm;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VmVolumes;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import java.util.List;
import java.util.stream.Stream;

/**
 * Where a virtual machine is restored or rehearsed. The storage server chooses the moment, because
 * only it reads the definition.
 *
 * @param volume the volume of the VM's definition
 * @param address of the storage server, as host:port
 * @param elsewhere the VM's volumes that this server does not back up
 */
public record VmRestorePlan(
    Head head, String volume, String storage, String address, String host, List<String> elsewhere)
    implements Plan {

  /**
   * @param storage server name; null for the one that backs up the VM
   * @throws BackstayException {@code unknown-volume} or {@code unknown-server}
   */
  public static VmRestorePlan choose(Head head, CatalogView view, String volume, String storage)
      throws BackstayException {
    VmVolumes vm = VmVolumes.groupByPrefix(view.volumes().values()).get(VmVolumes.prefixOf(volume));
    if (vm == null || !vm.definition().volume().equals(volume))
      throw ErrorCode.UNKNOWN_VOLUME
          .exception(volume + " is not the definition of a VM")
          .next("see: backstay vm list");
    ServerRecord server =
        new ServerResolver(view)
            .byName(storage == null ? vm.storageServer() : storage, Role.STORAGE);
    List<String> elsewhere =
        Stream.concat(Stream.of(VmDisk.DEFINITION), vm.disks().keySet().stream())
            .filter(target -> !vm.isBackedUpFrom(server.name(), new VmDisk(vm.vmUuid(), target)))
            .map(target -> VmVolumes.volumeName(vm.prefix(), target))
            .toList();
    return new VmRestorePlan(
        head, volume, server.name(), server.address(), server.host(), elsewhere);
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String description() {
    return "restore the VM %s on %s".formatted(VmVolumes.prefixOf(volume), host);
  }
}
