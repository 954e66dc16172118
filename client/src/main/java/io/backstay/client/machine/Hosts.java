package io.backstay.client.machine;

import io.backstay.client.connection.Connection;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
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
 * @param heard by server
 * @param silent why the VMs of a server are unknown, by server
 */
record Hosts(CatalogView view, Map<String, Reply.Machines> heard, Map<String, String> silent) {
  private static final Duration PATIENCE = Duration.ofSeconds(15);

  /** A VM, and the storage server on its host. */
  record Found(ServerRecord storage, MachineFacts machine) {}

  static Hosts ask(Connection connection, CatalogView view, List<ServerRecord> storages)
      throws InterruptedException {
    List<String> names = storages.stream().map(ServerRecord::name).toList();
    Map<String, Reply.Machines> heard =
        connection
            .servers()
            .askAll(
                names,
                new MachineCommand.ListMachines(true),
                Reply.Machines.class,
                connection.time(),
                PATIENCE);
    Map<String, String> silent = new TreeMap<>();
    for (String name : names)
      if (!heard.containsKey(name)) silent.put(name, "it does not respond");
      else if (heard.get(name).hasLibvirt())
        heard.get(name).trouble().ifPresent(why -> silent.put(name, why));
    return new Hosts(view, heard, silent);
  }

  /**
   * @param on a host or a storage server; empty for all
   * @throws RefusedException {@code unknown-server}
   */
  static List<ServerRecord> storages(CatalogView view, Optional<String> on)
      throws RefusedException {
    List<ServerRecord> all =
        view.servers(Role.STORAGE).stream()
            .sorted(Comparator.comparing(ServerRecord::name))
            .toList();
    List<ServerRecord> found =
        all.stream()
            .filter(
                one -> on.isEmpty() || on.get().equals(one.node()) || on.get().equals(one.name()))
            .toList();
    if (on.isEmpty() || !found.isEmpty()) return found;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNKNOWN_SERVER,
                "'%s' is not a host with a storage server".formatted(on.get()))
            .found(
                "such hosts: "
                    + Names.some(all.stream().map(ServerRecord::node).distinct().toList()))
            .next("to add one: backstay host invite NAME --storages 1"));
  }

  /** Each VM once for each host. If a host has several servers, it is the one that backs it up. */
  List<Found> all() {
    Map<String, MachineVolumes> known = volumes();
    Map<List<String>, Found> all = new LinkedHashMap<>();
    heard.forEach((name, listed) -> {
      ServerRecord storage = view.server(name).orElseThrow();
      for (MachineFacts machine : listed.machines())
        all.merge(
            List.of(storage.node(), machine.uuid()),
            new Found(storage, machine),
            (first, other) -> isBackedUp(other, known) ? other : first);
    });
    return List.copyOf(all.values());
  }

  SortedMap<String, MachineVolumes> volumes() {
    return MachineVolumes.in(view.volumes().values());
  }

  static boolean isBackedUp(Found found, Map<String, MachineVolumes> known) {
    MachineVolumes volumes = known.get(found.machine().prefix());
    return volumes != null && volumes.storage().equals(found.storage().name());
  }

  /** The VMs with this name or UUID. */
  List<Found> named(String name) {
    return all().stream()
        .filter(one -> one.machine().name().equals(name) || one.machine().uuid().equals(name))
        .toList();
  }

  String host(String server) {
    return view.hostOf(server);
  }

  /** Whether the VM's own host confirms that the VM is off, or is not there. */
  boolean confirmsOff(MachineVolumes volumes) {
    Reply.Machines own = heard.get(volumes.storage());
    return own != null
        && own.trouble().isEmpty()
        && own.find(volumes.uuid()).filter(MachineFacts::running).isEmpty();
  }

  /** The hosts whose VMs are unknown, for an error message; empty if there are none. */
  String unknown() {
    return silent.entrySet().stream()
        .map(one ->
            "; the VMs on %s are unknown (%s: %s)"
                .formatted(host(one.getKey()), one.getKey(), one.getValue()))
        .collect(Collectors.joining());
  }
}
