package io.backstay.client.machine;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.run.Follower;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.model.MachineAccess;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.MachineCommand;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.vm.MachineDrillWorkflow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The virtual machines of all hosts. Their storage servers call libvirt, so this works on any
 * machine with an operator's key (rule V13).
 */
public record MachineClient(Connection connection, StatusClient status) {
  /** Explains an empty list. */
  public static final String NONE =
      "no storage server sees a virtual machine. The server must run on the hypervisor, as root or as the owner of the VMs, and needs virsh";

  /** What a VM's host says about it. */
  public enum State {
    RUNNING,
    OFF,
    /** The VM has backups, but its host no longer has it. */
    GONE,
    /** The VM has backups, and its host does not respond. */
    UNKNOWN
  }

  /**
   * @param sizeBytes empty if unknown
   * @param volume the volume that has the disk's points
   * @param newestRestorable the newest point at any archive that responds
   * @param problem why the disk cannot be backed up now
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record ListedDisk(
      String target,
      Optional<Long> sizeBytes,
      Optional<String> source,
      boolean excluded,
      Optional<String> volume,
      Optional<StatusReport.Newest> newestRestorable,
      Optional<String> problem) {}

  /**
   * @param name for a VM that no host reports, the prefix of its volumes
   * @param omissions other parts that are not backed up
   * @param drill the last rehearsal on the VM's host
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record Listed(
      String name,
      String uuid,
      String host,
      State state,
      List<ListedDisk> disks,
      List<MachineFacts.Omission> omissions,
      Optional<MachineFacts.Rehearsal> drill) {}

  /** The VMs of all hosts, and those that exist only as backups. */
  public Partial<List<Listed>> list(Optional<String> on)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = connection.servers().catalog();
    List<ServerRecord> storages = Hosts.storages(view, on);
    Hosts hosts = Hosts.ask(connection, view, storages);
    Map<String, StatusReport.Newest> newest = newest();
    Map<String, MachineVolumes> unseen = hosts.volumes();
    Map<String, MachineVolumes> known = hosts.volumes();
    List<Listed> listed = new ArrayList<>();
    for (Hosts.Found found : hosts.all()) {
      boolean isBackedUp = Hosts.isBackedUp(found, known);
      listed.add(
          listed(
              found,
              Optional.ofNullable(isBackedUp ? unseen.remove(found.machine().prefix()) : null),
              newest));
    }
    for (MachineVolumes volumes : unseen.values())
      if (on.isEmpty() || storages.stream().anyMatch(one -> one.name().equals(volumes.storage())))
        listed.add(unseen(hosts, volumes, newest));
    listed.sort(Comparator.comparing(Listed::name).thenComparing(Listed::host));
    return new Partial<>(listed, hosts.silent());
  }

  private Map<String, StatusReport.Newest> newest() throws IOException, InterruptedException {
    Map<String, StatusReport.Newest> newest = new HashMap<>();
    for (StatusReport.Volume volume : status.report().volumes())
      Stream.concat(volume.hops().archives().stream(), volume.hops().replicas().stream())
          .flatMap(copy -> copy.newestRestorable().stream())
          .max(Comparator.comparing(StatusReport.Newest::time))
          .ifPresent(point -> newest.put(volume.name(), point));
    return newest;
  }

  private static Listed listed(
      Hosts.Found found,
      Optional<MachineVolumes> volumes,
      Map<String, StatusReport.Newest> newest) {
    MachineFacts machine = found.machine();
    List<ListedDisk> disks = new ArrayList<>();
    for (MachineFacts.Disk disk : machine.disks()) {
      Optional<String> volume =
          volumes.map(own -> own.disks().get(disk.target())).map(ProtectionRecord::volume);
      disks.add(
          new ListedDisk(
              disk.target(),
              disk.sizeBytes(),
              disk.source(),
              disk.excluded() || machine.coverage() == MachineFacts.Coverage.EXCLUDED,
              volume,
              volume.map(newest::get),
              disk.problem()));
    }
    return new Listed(
        machine.name(),
        machine.uuid(),
        found.storage().node(),
        machine.running() ? State.RUNNING : State.OFF,
        disks,
        volumes.map(_ -> machine.omissions()).orElse(List.of()),
        volumes.flatMap(_ -> machine.rehearsal()));
  }

  private static Listed unseen(
      Hosts hosts, MachineVolumes volumes, Map<String, StatusReport.Newest> newest) {
    List<ListedDisk> disks = new ArrayList<>();
    volumes
        .disks()
        .forEach((target, record) ->
            disks.add(
                new ListedDisk(
                    target,
                    Optional.of(record.sizeBytes()),
                    Optional.empty(),
                    false,
                    Optional.of(record.volume()),
                    Optional.ofNullable(newest.get(record.volume())),
                    Optional.empty())));
    boolean isKnown =
        Optional.ofNullable(hosts.heard().get(volumes.storage()))
            .filter(all -> all.trouble().isEmpty())
            .isPresent();
    return new Listed(
        volumes.prefix(),
        volumes.uuid(),
        hosts.host(volumes.storage()),
        isKnown ? State.GONE : State.UNKNOWN,
        disks,
        List.of(),
        Optional.empty());
  }

  /**
   * Adds the volumes and, if the request has a policy, that policy and a first backup.
   *
   * @param warn receives the warnings before the backup begins
   * @throws RefusedException {@code unsupported} if a disk of the one named VM cannot be read
   */
  public MachineAddition.Added add(
      MachineAddition addition, Follower follower, Consumer<String> warn)
      throws RefusedException, IOException, InterruptedException {
    return addition.run(connection, follower, warn);
  }

  /**
   * @param vm empty if new VMs are no longer added
   */
  public record Excluded(
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> vm, List<String> hosts) {}

  /**
   * Stops backing up a VM, which need not exist any more. Its points are kept.
   *
   * @param vm name or UUID; empty to stop adding the VMs that are defined later
   */
  public Excluded exclude(Optional<String> vm, Optional<String> on)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = connection.servers().catalog();
    Hosts hosts = Hosts.ask(connection, view, Hosts.storages(view, on));
    List<String> storages;
    Optional<String> uuid = Optional.empty();
    if (vm.isEmpty()) storages = MachineAddition.hypervisors(hosts);
    else if (hosts.named(vm.get()).isEmpty()) {
      MachineVolumes gone = new BackedUpNames(connection, hosts, Optional.empty()).find(vm.get());
      storages = List.of(gone.storage());
      uuid = Optional.of(gone.uuid());
    } else {
      Hosts.Found found = MachineAddition.find(hosts, vm.get());
      storages = List.of(found.storage().name());
      uuid = Optional.of(found.machine().uuid());
    }
    for (String storage : storages)
      connection.servers().tell(storage, new MachineCommand.ExcludeMachine(uuid, vm.orElse("")));
    return new Excluded(vm, storages.stream().map(hosts::host).toList());
  }

  /**
   * Checks a restore without changing anything. Show the preview's host resources and {@code
   * whyCopy} to the user before starting the run, because starting approves them.
   */
  public MachineRestore.Prepared previewRestore(MachineRestore restore)
      throws RefusedException, IOException, InterruptedException {
    return restore.prepare(connection);
  }

  /**
   * The input of a rehearsal.
   *
   * @param on the host; empty for the VM's own
   * @see MachineDrill.Input the other parameters
   */
  public MachineDrillWorkflow.Input drill(
      String vm, Optional<String> on, String directory, String timeout)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = connection.servers().catalog();
    Hosts hosts = Hosts.ask(connection, view, view.servers(Role.STORAGE));
    MachineVolumes volumes = new BackedUpNames(connection, hosts, Optional.empty()).find(vm);
    String storage =
        on.isPresent() ? Hosts.storages(view, on).getFirst().name() : volumes.storage();
    var access =
        new MachineAccess(
            connection.group(), Names.MACHINE + volumes.prefix(), Optional.of(storage));
    return new MachineDrillWorkflow.Input(
        volumes.definition().volume(),
        storage,
        directory,
        timeout,
        Grants.encode(connection.signer().sign(access)));
  }
}
