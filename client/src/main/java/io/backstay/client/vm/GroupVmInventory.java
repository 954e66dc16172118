package io.backstay.client.vm;

import io.backstay.client.connection.ClientConnection;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.VmCommand;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The virtual machines of the storage servers that respond.
 *
 * @param replies by server
 * @param errors why the VMs of a server are unknown, by server
 */
public record GroupVmInventory(
    CatalogView view, Map<String, Reply.Vms> replies, Map<String, String> errors) {
  private static final Duration TIMEOUT = Duration.ofSeconds(15);

  /** A VM, and the storage server on its host. */
  public record HostedVm(ServerRecord storage, VmInfo vm) {}

  public static GroupVmInventory query(
      ClientConnection connection, CatalogView view, List<ServerRecord> storages)
      throws InterruptedException {
    List<String> names = storages.stream().map(ServerRecord::name).toList();
    Map<String, Reply.Vms> replies =
        connection
            .serverRpc()
            .queryAllSkippingFailures(
                names, new VmCommand.ListVms(true), Reply.Vms.class, connection.env(), TIMEOUT);
    Map<String, String> errors = new TreeMap<>();
    for (String name : names)
      if (!replies.containsKey(name)) errors.put(name, "it does not respond");
      else if (replies.get(name).hasLibvirt())
        replies.get(name).error().ifPresent(reason -> errors.put(name, reason));
    return new GroupVmInventory(view, replies, errors);
  }

  /**
   * @param on a host or a storage server; empty for all
   * @throws BackstayException {@code unknown-server}
   */
  static List<ServerRecord> storages(CatalogView view, Optional<String> on)
      throws BackstayException {
    List<ServerRecord> all =
        view.servers(Role.STORAGE).stream()
            .sorted(Comparator.comparing(ServerRecord::name))
            .toList();
    List<ServerRecord> found =
        all.stream()
            .filter(server ->
                on.isEmpty() || on.get().equals(server.host()) || on.get().equals(server.name()))
            .toList();
    if (on.isEmpty() || !found.isEmpty()) return found;
    throw ErrorCode.UNKNOWN_SERVER
        .exception("'%s' is not a host with a storage server".formatted(on.get()))
        .found(
            "such hosts: "
                + Names.formatFirstFew(all.stream().map(ServerRecord::host).distinct().toList()))
        .next("to add one: backstay host invite NAME --storages 1");
  }

  /** Each VM once for each host. If a host has several servers, it is the one that backs it up. */
  public List<HostedVm> all() {
    Map<String, VmVolumes> known = volumes();
    Map<List<String>, HostedVm> all = new LinkedHashMap<>();
    replies.forEach((name, listed) -> {
      ServerRecord storage = view.findServer(name).orElseThrow();
      for (VmInfo vm : listed.vms())
        all.merge(
            List.of(storage.host(), vm.uuid()),
            new HostedVm(storage, vm),
            (first, other) -> isBackedUp(other, known) ? other : first);
    });
    return List.copyOf(all.values());
  }

  public SortedMap<String, VmVolumes> volumes() {
    return VmVolumes.groupByPrefix(view.volumes().values());
  }

  public static boolean isBackedUp(HostedVm hostedVm, Map<String, VmVolumes> known) {
    VmVolumes volumes = known.get(hostedVm.vm().prefix());
    return volumes != null && volumes.storageServer().equals(hostedVm.storage().name());
  }

  /** The VMs with this name or UUID. */
  List<HostedVm> findByName(String name) {
    return all().stream()
        .filter(vm -> vm.vm().name().equals(name) || vm.vm().uuid().equals(name))
        .toList();
  }

  String host(String server) {
    return view.hostOfServer(server);
  }

  /** Whether the VM's own host confirms that the VM is off, or is not there. */
  boolean isConfirmedOff(VmVolumes volumes) {
    Reply.Vms own = replies.get(volumes.storageServer());
    return own != null
        && own.error().isEmpty()
        && own.find(volumes.vmUuid()).filter(VmInfo::running).isEmpty();
  }

  /** The hosts whose VMs are unknown, for an error message; empty if there are none. */
  String describeUnknownHosts() {
    return errors.entrySet().stream()
        .map(entry ->
            "; the VMs on %s are unknown (%s: %s)"
                .formatted(host(entry.getKey()), entry.getKey(), entry.getValue()))
        .collect(Collectors.joining());
  }
}
