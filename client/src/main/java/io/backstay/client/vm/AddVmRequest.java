package io.backstay.client.vm;

import io.backstay.client.connection.BucketRpcClient;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.VmVolumeReconciler;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VmCommand;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.vm.VmVolumeChangeRuns;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A request to back up virtual machines. Repeating it adds only what is missing.
 *
 * @param vm name or UUID; empty for all VMs, including those that are defined later
 * @param host a host or a storage server; empty to look on all hosts
 * @param policy creates the policy from its name and its volumes; empty to add no policy and read
 *     no data
 * @param cutInterval the time between continuous points, such as "5s"; "none" to switch continuous
 *     backup off; empty for no change
 * @param standby the host that can take over the VM; "none" to stop testing it; empty for no change
 * @see VmCommand.IncludeVm the other fields
 */
public record AddVmRequest(
    Optional<String> vm,
    Optional<String> host,
    List<String> only,
    List<String> excluded,
    List<String> archives,
    Optional<String> scratch,
    Optional<Long> scratchBytesMax,
    Optional<BiFunction<String, String, BackupPolicySpec>> policy,
    Optional<String> cutInterval,
    Optional<String> standby) {
  /** The default time between the application-consistent backups of a continuous VM. */
  public static final Duration CONTINUOUS_BACKUP_INTERVAL = Duration.ofHours(1);

  private static final String POLICY_OF_ALL = "vms";

  /** The definitions come first, then the disks. */
  private static final int ROUNDS = 2;

  public AddVmRequest {
    if (vm.isEmpty() && !(only.isEmpty() && excluded.isEmpty() && standby.isEmpty()))
      throw new IllegalArgumentException(
          "--disk, --exclude and --standby apply to one VM, not to --all");
  }

  /**
   * @param selection the VMs' volumes, as accepted by backups, policies and schedules
   * @param volumes the volumes that are backed up
   * @param stateFiles what the definition of the one named VM includes, such as "TPM state"
   * @param warnings what is not backed up, and other behaviour that the operator may not expect
   */
  public record Result(
      List<String> vms,
      String selection,
      List<String> volumes,
      List<String> stateFiles,
      List<String> warnings) {}

  Result execute(ClientConnection connection, RunAwaiter runAwaiter, Consumer<String> warn)
      throws BackstayException, IOException, InterruptedException {

    new RunClient(connection).requireCanStartRuns();
    CatalogView view = connection.serverRpc().fetchCatalog();
    requireArchives(view, archives);
    GroupVmInventory vmInventory =
        GroupVmInventory.query(connection, view, GroupVmInventory.storages(view, host));
    Optional<GroupVmInventory.HostedVm> selected =
        vm.isPresent() ? Optional.of(requireVm(vmInventory, vm.get())) : Optional.empty();
    List<String> storages =
        selected.isPresent()
            ? List.of(selected.get().storage().name())
            : libvirtServers(vmInventory);
    String name = selected.map(hostedVm -> hostedVm.vm().prefix()).orElse(POLICY_OF_ALL);
    String selection = Names.VM + (selected.isPresent() ? name : "*");
    Optional<BackupPolicySpec> wanted = policy.map(create -> create.apply(name, selection));
    if (wanted.isPresent()) requireCopies(connection.serverRpc(), view, wanted.get().copies());

    Optional<VmStandby> standbyHost =
        standby.isEmpty() || standby.get().equals(VmStandby.NONE)
            ? Optional.empty()
            : Optional.of(VmStandby.choose(view, selected.orElseThrow(), standby.get()));
    Optional<ContinuousVmSetup> setup =
        cutInterval.map(interval -> new ContinuousVmSetup(connection, runAwaiter, interval));
    Optional<ContinuousVmSetup> continuous = setup.filter(ContinuousVmSetup::isOn);
    List<String> warnings = new ArrayList<>();
    Set<String> unsupported =
        continuous.isPresent()
            ? checkContinuous(
                continuous.get(), selected.map(List::of).orElseGet(vmInventory::all), warnings)
            : Set.of();

    var include =
        new VmCommand.IncludeVm(
            selected.map(hostedVm -> hostedVm.vm().uuid()),
            only,
            excluded,
            archives,
            scratch,
            scratchBytesMax);
    for (String storage : storages)
      warnings.addAll(
          connection.serverRpc().query(storage, include, Reply.VmIncluded.class).warnings());
    GroupVmInventory after = addVolumes(connection, runAwaiter, selection, storages);
    Result result = buildResult(after, storages, selection, warnings);
    result.warnings().forEach(warn);
    List<GroupVmInventory.HostedVm> added = new ArrayList<>(addedVms(after, result));
    if (continuous.isPresent() && wanted.isPresent())
      wanted = Optional.of(continuous.get().withDefaultRetention(wanted.get()));
    if (wanted.isPresent()) new ScheduleClient(connection).ensurePolicy(wanted.get());
    else if (continuous.isPresent()) continuous.get().addDefaultPolicies(name, selection, added);
    if (result.volumes().isEmpty()) return result;

    RunClient runs = new RunClient(connection);
    List<GroupVmInventory.HostedVm> scheduledOnly =
        added.stream().filter(hostedVm -> unsupported.contains(hostedVm.vm().uuid())).toList();
    added.removeAll(scheduledOnly);
    if (setup.isPresent()) setup.get().apply(added, warn);
    for (GroupVmInventory.HostedVm hostedVm : scheduledOnly)
      backUp(runs, runAwaiter, Names.VM + hostedVm.vm().prefix());
    if (continuous.isEmpty() && (wanted.isPresent() || standbyHost.isPresent()))
      backUp(runs, runAwaiter, selection);
    // Make the copies now, because their schedules may not be due for a day.
    for (String archive : wanted.map(BackupPolicySpec::copies).orElse(List.of()))
      copy(connection, runAwaiter, result, archive);
    if (standbyHost.isPresent()) standbyHost.get().setUp(connection, runAwaiter, name, warn);
    else if (standby.isPresent()) VmStandby.removeSchedules(connection, name);
    if (continuous.isPresent())
      for (GroupVmInventory.HostedVm hostedVm : added) continuous.get().awaitFirstPoint(hostedVm);
    return result;
  }

  /**
   * Returns the UUIDs of the VMs that cannot be backed up continuously. A named VM is refused
   * instead.
   */
  private Set<String> checkContinuous(
      ContinuousVmSetup setup, List<GroupVmInventory.HostedVm> vms, List<String> warnings)
      throws BackstayException, IOException, InterruptedException {
    Set<String> unsupported = new HashSet<>();
    for (GroupVmInventory.HostedVm hostedVm : vms) {
      if (vm.isEmpty() && hostedVm.vm().coverage() == VmInfo.BackupInclusion.EXCLUDED) continue;
      List<String> targets =
          hostedVm.vm().disks().stream()
              .filter(disk -> only.isEmpty() ? !disk.excluded() : only.contains(disk.target()))
              .map(VmInfo.Disk::target)
              .filter(target -> !excluded.contains(target))
              .toList();
      try {
        warnings.addAll(setup.check(hostedVm, targets));
      } catch (BackstayException e) {
        if (vm.isPresent() || e.error().code() != ErrorCode.UNSUPPORTED) throw e;
        unsupported.add(hostedVm.vm().uuid());
        warnings.add(
            "%s cannot be backed up continuously: %s"
                .formatted(hostedVm.vm().name(), e.error().found()));
      }
    }
    if (vm.isEmpty())
      warnings.add(
          "VMs that are defined later are not backed up continuously until you repeat this command");
    return unsupported;
  }

  private static List<GroupVmInventory.HostedVm> addedVms(
      GroupVmInventory inventory, Result result) {
    Map<String, VmVolumes> known = inventory.volumes();
    return inventory.all().stream()
        .filter(hostedVm ->
            GroupVmInventory.isBackedUp(hostedVm, known)
                && result
                    .volumes()
                    .contains(known.get(hostedVm.vm().prefix()).definition().volume()))
        .toList();
  }

  private static void copy(
      ClientConnection connection, RunAwaiter runAwaiter, Result added, String archive)
      throws BackstayException, IOException, InterruptedException {
    RunClient runs = new RunClient(connection);
    // A backup starts replicating to existing copies by itself. Wait for that first, because
    // replicating all volumes fails if one of them is already being replicated.
    for (VolumeRecord record : connection.serverRpc().fetchCatalog().volumes().values())
      if (added.volumes().contains(record.volume()) && record.replicas().contains(archive))
        runAwaiter.follow(runs.start(ReplicateWorkflow.Input.fromPrimary(record, archive)));
    runAwaiter.follow(
        runs.start(
            new ForEachVolumeWorkflow.Input(
                added.selection(), ReplicateWorkflow.TYPE, Map.of("to", archive))));
  }

  static void backUp(RunClient runs, RunAwaiter runAwaiter, String selection)
      throws BackstayException, IOException, InterruptedException {
    runAwaiter.follow(
        runs.start(new ForEachVolumeWorkflow.Input(selection, HashBackupWorkflow.TYPE, Map.of())));
  }

  private static void requireCopies(ServerRpc servers, CatalogView view, List<String> copies)
      throws BackstayException, IOException, InterruptedException {
    for (String copy : copies)
      if (!new BucketRpcClient(servers).bucketMayExist(copy)) requireArchives(view, List.of(copy));
  }

  private static void requireArchives(CatalogView view, List<String> archives)
      throws BackstayException {
    for (String archive : archives)
      if (view.findServer(archive).filter(server -> server.role() == Role.ARCHIVE).isEmpty())
        throw ErrorCode.UNKNOWN_SERVER
            .exception("there is no archive named " + archive)
            .next("to see all servers: backstay server list");
  }

  static GroupVmInventory.HostedVm requireVm(GroupVmInventory vmInventory, String name)
      throws BackstayException {
    List<GroupVmInventory.HostedVm> found = vmInventory.findByName(name);
    if (found.size() == 1) return found.getFirst();
    if (found.isEmpty() && !vmInventory.errors().isEmpty())
      throw ErrorCode.UNREACHABLE
          .exception("cannot tell whether the virtual machine '%s' exists".formatted(name))
          .found("no responding host has it" + vmInventory.describeUnknownHosts())
          .next("run 'backstay doctor', and repeat the command once its host responds");
    if (found.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("there is no virtual machine '%s'".formatted(name))
          .found(
              vmInventory.all().isEmpty()
                  ? VmClient.NONE
                  : Names.formatFirstFew(
                      vmInventory.all().stream().map(vm -> vm.vm().name()).toList()))
          .next("see: backstay vm list");
    throw ErrorCode.BAD_INPUT
        .exception("several hosts have a virtual machine '%s'".formatted(name))
        .found(String.join(", ", found.stream().map(vm -> vm.storage().host()).toList()))
        .next("choose one with --host HOST");
  }

  /** One server for each host with libvirt. No host may be missed, or its VMs would be too. */
  static List<String> libvirtServers(GroupVmInventory vmInventory) throws BackstayException {
    Map<String, String> byHost = new TreeMap<>();
    vmInventory
        .replies()
        .forEach((storage, listed) -> {
          if (listed.hasLibvirt()) byHost.putIfAbsent(vmInventory.host(storage), storage);
        });
    if (!byHost.isEmpty() && vmInventory.errors().isEmpty()) return List.copyOf(byHost.values());
    throw ErrorCode.WRONG_STATE
        .exception("not all hosts can list their virtual machines")
        .found(
            (byHost.isEmpty() ? "no host has libvirt's virsh" : "some hosts responded")
                + vmInventory.describeUnknownHosts())
        .next("choose a host with --host HOST");
  }

  /** A backup makes the same changes, so it completes them if this command is interrupted. */
  private static GroupVmInventory addVolumes(
      ClientConnection connection, RunAwaiter runAwaiter, String selection, List<String> storages)
      throws BackstayException, IOException, InterruptedException {
    for (int round = 0; ; round++) {
      CatalogView view = connection.serverRpc().fetchCatalog();
      GroupVmInventory vmInventory =
          GroupVmInventory.query(connection, view, view.servers(Role.STORAGE));
      requireListed(vmInventory, storages);
      List<VmVolumeReconciler.VolumeChange> changes =
          new VmVolumeReconciler(view, vmInventory.replies())
              .nextChanges(Names.selectorPattern(selection).asMatchPredicate());
      if (round == ROUNDS || changes.isEmpty()) return vmInventory;
      for (VmVolumeReconciler.VolumeChange change : changes)
        runAwaiter.follow(new RunClient(connection).start(VmVolumeChangeRuns.toRunInput(change)));
    }
  }

  /** Without the listing, the command would report success although VMs were left out. */
  private static void requireListed(GroupVmInventory vmInventory, List<String> storages)
      throws BackstayException {
    for (String storage : storages)
      if (!vmInventory.replies().containsKey(storage)
          || vmInventory.replies().get(storage).error().isPresent())
        throw ErrorCode.UNREACHABLE
            .exception(
                "%s stopped responding while its virtual machines were being added"
                    .formatted(storage))
            .found(
                "some disks may be missing, and no backup was started"
                    + vmInventory.describeUnknownHosts())
            .next("repeat the command; it adds only what is missing");
  }

  private Result buildResult(
      GroupVmInventory vmInventory, List<String> storages, String selection, List<String> warnings)
      throws BackstayException {
    Map<String, VmVolumes> known = vmInventory.volumes();
    Predicate<String> isSelected = Names.selectorPattern(selection).asMatchPredicate();
    List<String> vms = new ArrayList<>();
    List<String> stateFiles = new ArrayList<>();
    List<String> volumes = new ArrayList<>();
    for (GroupVmInventory.HostedVm hostedVm : vmInventory.all()) {
      VmInfo vmInfo = hostedVm.vm();
      String definition = VmVolumes.volumeName(vmInfo.prefix(), VmDisk.DEFINITION);
      if (!storages.contains(hostedVm.storage().name())
          || vmInfo.coverage() != VmInfo.BackupInclusion.INCLUDED
          || !isSelected.test(definition)) continue;
      if (!GroupVmInventory.isBackedUp(hostedVm, known)) {
        warnings.add(elsewhere(vmInventory, hostedVm));
        continue;
      }
      vms.add(vmInfo.name());
      if (vm.isPresent()) stateFiles.addAll(vmInfo.stateFiles());
      vmInfo
          .includedDisks()
          .forEach(disk -> volumes.add(VmVolumes.volumeName(vmInfo.prefix(), disk.target())));
      volumes.add(definition);
      for (VmInfo.Disk disk : vmInfo.disks())
        if (disk.excluded() || disk.problem().isPresent())
          warnings.add(
              "%s of %s is not backed up: %s"
                  .formatted(
                      disk.target(),
                      vmInfo.name(),
                      disk.excluded() ? "it is excluded" : disk.problem().get()));
      for (VmInfo.OmittedDevice omittedDevice : vmInfo.omissions())
        warnings.add(
            "%s of %s: %s"
                .formatted(omittedDevice.part(), vmInfo.name(), omittedDevice.description()));
    }
    return new Result(vms, selection, volumes, stateFiles, warnings);
  }

  private String elsewhere(GroupVmInventory vmInventory, GroupVmInventory.HostedVm hostedVm)
      throws BackstayException {
    String name = hostedVm.vm().name();
    String home =
        Optional.ofNullable(vmInventory.volumes().get(hostedVm.vm().prefix()))
            .map(own -> vmInventory.host(own.storageServer()))
            .orElse("another host");
    String problem =
        "%s is backed up from %s, which has not confirmed that the VM has left"
            .formatted(name, home);
    if (vm.isEmpty()) return problem;
    throw ErrorCode.IN_USE
        .exception(problem)
        .attempted("back up %s from %s".formatted(name, hostedVm.storage().host()))
        .next(
            "undefine the VM on %s and repeat the command. If that host is lost: backstay volume set %s --device %s:%s"
                .formatted(
                    home,
                    VmVolumes.volumeName(hostedVm.vm().prefix(), VmDisk.DEFINITION),
                    hostedVm.storage().host(),
                    new VmDisk(hostedVm.vm().uuid(), VmDisk.DEFINITION).pseudoPath()));
  }
}
