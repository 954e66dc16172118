package io.backstay.client.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.status.ContinuousBackupStatus;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.VmCommand;
import io.backstay.workflow.vm.VmDrillWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The virtual machines of all hosts. Their storage servers call libvirt, so this works on any host
 * with an operator's key.
 */
public final class VmClient {
  /** Explains an empty list. */
  public static final String NONE =
      "no storage server sees a virtual machine. The server must run on the hypervisor, as root or as the owner of the VMs, and needs virsh";

  private final ClientConnection connection;
  private final StatusClient status;

  public VmClient(ClientConnection connection, StatusClient status) {
    this.connection = connection;
    this.status = status;
  }

  /** What a VM's host says about it. */
  public enum VmState {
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
  public record DiskSummary(
      String target,
      Optional<Long> sizeBytes,
      Optional<String> source,
      boolean excluded,
      Optional<String> volume,
      Optional<StatusReport.NewestPoint> newestRestorable,
      Optional<String> problem) {}

  /**
   * @param name for a VM that no host reports, the prefix of its volumes
   * @param omissions other parts that are not backed up
   * @param drill the last rehearsal on the VM's host
   * @param ageSeconds of the newest state of all disks that the primary archive can restore
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record VmSummary(
      String name,
      String uuid,
      String host,
      VmState state,
      List<DiskSummary> disks,
      List<VmInfo.OmittedDevice> omissions,
      Optional<VmInfo.BootRehearsalResult> drill,
      Optional<ContinuousBackupStatus> continuous,
      Optional<Long> ageSeconds) {}

  /** The VMs of all hosts, and those that exist only as backups. */
  public PartialResult<List<VmSummary>> list(Optional<String> on)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = connection.serverRpc().fetchCatalog();
    List<ServerRecord> storages = GroupVmInventory.storages(view, on);
    GroupVmInventory vmInventory = GroupVmInventory.query(connection, view, storages);
    Map<String, StatusReport.Volume> reports = new HashMap<>();
    status.report().volumes().forEach(volume -> reports.put(volume.name(), volume));
    Map<String, VmVolumes> unseen = vmInventory.volumes();
    Map<String, VmVolumes> known = vmInventory.volumes();
    List<VmSummary> listed = new ArrayList<>();
    for (GroupVmInventory.HostedVm hostedVm : vmInventory.all()) {
      boolean isBackedUp = GroupVmInventory.isBackedUp(hostedVm, known);
      listed.add(
          summarize(
              hostedVm,
              Optional.ofNullable(isBackedUp ? unseen.remove(hostedVm.vm().prefix()) : null),
              reports));
    }
    for (VmVolumes volumes : unseen.values())
      if (on.isEmpty()
          || storages.stream().anyMatch(server -> server.name().equals(volumes.storageServer())))
        listed.add(summarizeUnreported(vmInventory, volumes, reports));
    listed.sort(Comparator.comparing(VmSummary::name).thenComparing(VmSummary::host));
    return new PartialResult<>(listed, vmInventory.errors());
  }

  private static Optional<StatusReport.NewestPoint> newest(StatusReport.Volume volume) {
    return Stream.concat(volume.hops().archives().stream(), volume.hops().replicas().stream())
        .flatMap(copy -> copy.newestRestorable().stream())
        .max(Comparator.comparing(StatusReport.NewestPoint::time));
  }

  private static Optional<ContinuousBackupStatus> capture(
      VmVolumes vm, Map<String, StatusReport.Volume> reports) {
    return Optional.ofNullable(reports.get(vm.definition().volume()))
        .flatMap(StatusReport.Volume::capture);
  }

  private static Optional<Long> ageSeconds(VmVolumes vm, Map<String, StatusReport.Volume> reports) {
    List<Optional<Long>> ages =
        vm.all().stream()
            .flatMap(record -> Stream.ofNullable(reports.get(record.volume())))
            .filter(volume -> !volume.state().equals(StatusReport.DETACHED))
            .map(StatusReport.Volume::ageSeconds)
            .toList();
    return ages.contains(Optional.empty())
        ? Optional.empty()
        : ages.stream().flatMap(Optional::stream).max(Comparator.naturalOrder());
  }

  private static VmSummary summarize(
      GroupVmInventory.HostedVm hostedVm,
      Optional<VmVolumes> volumes,
      Map<String, StatusReport.Volume> reports) {
    VmInfo vm = hostedVm.vm();
    List<DiskSummary> disks = new ArrayList<>();
    for (VmInfo.Disk disk : vm.disks()) {
      Optional<String> volume =
          volumes.map(own -> own.disks().get(disk.target())).map(VolumeRecord::volume);
      disks.add(
          new DiskSummary(
              disk.target(),
              disk.sizeBytes(),
              disk.source(),
              disk.excluded() || vm.coverage() == VmInfo.BackupInclusion.EXCLUDED,
              volume,
              volume.map(reports::get).flatMap(VmClient::newest),
              disk.problem()));
    }
    return new VmSummary(
        vm.name(),
        vm.uuid(),
        hostedVm.storage().host(),
        vm.running() ? VmState.RUNNING : VmState.OFF,
        disks,
        volumes.map(_ -> vm.omissions()).orElse(List.of()),
        volumes.flatMap(_ -> vm.rehearsal()),
        volumes.flatMap(own -> capture(own, reports)),
        volumes.flatMap(own -> ageSeconds(own, reports)));
  }

  private static VmSummary summarizeUnreported(
      GroupVmInventory vmInventory, VmVolumes volumes, Map<String, StatusReport.Volume> reports) {
    List<DiskSummary> disks = new ArrayList<>();
    volumes
        .disks()
        .forEach((target, record) ->
            disks.add(
                new DiskSummary(
                    target,
                    Optional.of(record.sizeBytes()),
                    Optional.empty(),
                    false,
                    Optional.of(record.volume()),
                    Optional.ofNullable(reports.get(record.volume())).flatMap(VmClient::newest),
                    Optional.empty())));
    boolean isKnown =
        Optional.ofNullable(vmInventory.replies().get(volumes.storageServer()))
            .filter(all -> all.error().isEmpty())
            .isPresent();
    return new VmSummary(
        volumes.prefix(),
        volumes.vmUuid(),
        vmInventory.host(volumes.storageServer()),
        isKnown ? VmState.GONE : VmState.UNKNOWN,
        disks,
        List.of(),
        Optional.empty(),
        capture(volumes, reports),
        ageSeconds(volumes, reports));
  }

  /**
   * Adds the volumes and, if the request has a policy, that policy and a first backup.
   *
   * @param warn receives the warnings before the backup begins
   * @throws BackstayException {@code unsupported} if a disk of the one named VM cannot be read
   */
  public AddVmRequest.Result addToBackup(
      AddVmRequest request, RunAwaiter runAwaiter, Consumer<String> warn)
      throws BackstayException, IOException, InterruptedException {
    return request.execute(connection, runAwaiter, warn);
  }

  /**
   * @param vm empty if new VMs are no longer added
   */
  public record ExcludeResult(
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> vm, List<String> hosts) {}

  /**
   * Stops backing up a VM, which need not exist any more. Its points are kept.
   *
   * @param vm name or UUID; empty to stop adding the VMs that are defined later
   */
  public ExcludeResult excludeFromBackup(Optional<String> vm, Optional<String> on)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = connection.serverRpc().fetchCatalog();
    GroupVmInventory vmInventory =
        GroupVmInventory.query(connection, view, GroupVmInventory.storages(view, on));
    List<String> storages;
    Optional<String> uuid = Optional.empty();
    if (vm.isEmpty()) storages = AddVmRequest.libvirtServers(vmInventory);
    else if (vmInventory.findByName(vm.get()).isEmpty()) {
      VmVolumes gone =
          new VmNameResolver(connection, vmInventory, Optional.empty()).resolveVolumes(vm.get());
      storages = List.of(gone.storageServer());
      uuid = Optional.of(gone.vmUuid());
    } else {
      GroupVmInventory.HostedVm hostedVm = AddVmRequest.requireVm(vmInventory, vm.get());
      storages = List.of(hostedVm.storage().name());
      uuid = Optional.of(hostedVm.vm().uuid());
    }
    for (String storage : storages)
      connection
          .serverRpc()
          .callExpectingSuccess(storage, new VmCommand.ExcludeVm(uuid, vm.orElse("")));
    return new ExcludeResult(vm, storages.stream().map(vmInventory::host).toList());
  }

  /**
   * Checks a restore without changing anything. Show the preview's host resources and {@code
   * copyReason} to the user before starting the run, because starting approves them.
   */
  public VmRestoreOptions.PreparedRestore previewRestore(VmRestoreOptions restore)
      throws BackstayException, IOException, InterruptedException {
    return restore.prepare(connection);
  }

  /**
   * The input of a rehearsal.
   *
   * @param on the host; empty for the VM's own
   * @see VmDrillWorkflow.Input the other parameters
   */
  public VmDrillWorkflow.Input drillInput(
      String vm, Optional<String> on, String directory, String timeout)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = connection.serverRpc().fetchCatalog();
    GroupVmInventory vmInventory =
        GroupVmInventory.query(connection, view, view.servers(Role.STORAGE));
    VmVolumes volumes =
        new VmNameResolver(connection, vmInventory, Optional.empty()).resolveVolumes(vm);
    String storage =
        on.isPresent()
            ? GroupVmInventory.storages(view, on).getFirst().name()
            : volumes.storageServer();
    return new VmDrillWorkflow.Input(
        volumes.definition().volume(),
        storage,
        directory,
        timeout,
        signReadPermission(connection, volumes.prefix(), storage),
        null);
  }

  static String signReadPermission(ClientConnection connection, String prefix, String storage)
      throws IOException {
    return GrantCodec.encode(
        connection
            .signer()
            .sign(
                new VmBackupReadPermission(
                    connection.groupId(), Names.VM + prefix, Optional.of(storage))));
  }

  /**
   * @param until when the backups resume; empty if they are not paused
   */
  public record PauseResult(
      String vm, @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Instant> until) {}

  /**
   * Suspends a VM's continuous and scheduled backups. Returns once none of their jobs is left in
   * QEMU.
   *
   * @param duration zero to resume the backups
   */
  public PauseResult pauseBackups(String vm, Optional<String> on, Duration duration)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = connection.serverRpc().fetchCatalog();
    GroupVmInventory.HostedVm found =
        AddVmRequest.requireVm(
            GroupVmInventory.query(connection, view, GroupVmInventory.storages(view, on)), vm);
    Instant until = connection.env().now().plus(duration);
    connection
        .serverRpc()
        .callExpectingSuccess(
            found.storage().name(), new VmCommand.PauseBackups(found.vm().uuid(), duration));
    return new PauseResult(
        found.vm().name(), Optional.of(until).filter(_ -> duration.isPositive()));
  }
}
