package io.backstay.host.config;

import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.settings.Settings;
import io.backstay.client.vm.AddVmRequest;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.workflow.core.SizeParser;
import io.backstay.workflow.volume.SetVolumePlan;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Plans the section {@code vms}, and {@code allVms} of the hosts. */
final class VmPlanner {
  private final PlanBuilder plan;
  private final GroupState state;
  private final Set<String> hostsWithPostponedVms = new HashSet<>();
  private final Set<GroupState.Vm> listed = new HashSet<>();

  VmPlanner(PlanBuilder plan) {
    this.plan = plan;
    this.state = plan.state;
  }

  void planAll() {
    // The named VMs come first, so that their excluded disks never become volumes.
    plan.forEach("vms", plan.wanted.vms(), this::planVm);
    plan.forEach("hosts", plan.wanted.hosts(), this::planHost);
    for (GroupState.Vm vm : state.vms())
      if (vm.isBackedUp() && !listed.contains(vm)) plan.keep("vms." + vm.key());
  }

  private void planVm(PlanBuilder.Entry entry, VmSettings wanted) {
    entry.requireServers("archives", wanted.archives(), Role.ARCHIVE);
    Optional<GroupState.Vm> found = find(entry.name);
    if (found.isEmpty()) {
      planUnknown(entry);
      return;
    }
    GroupState.Vm vm = found.get();
    if (!listed.add(vm)) throw new IllegalArgumentException("the file lists this VM twice");
    VmSettings after = Settings.merge(vm.settings(), wanted);
    if (!after.continuous() && wanted.cutInterval() != null)
      entry.error("cutInterval", "needs 'continuous: true'");
    VmSettings change = Settings.difference(vm.settings(), wanted);
    // The settings are stored before the first backup and the standby's check.
    boolean isUnfinished = plan.isUnfinished(UnfinishedChanges.Kind.VM, vm.info().uuid());
    Optional<String> interval =
        Optional.of(after.continuous() ? after.cutInterval() : Settings.NONE)
            .filter(_ ->
                change.continuous() != null
                    || change.cutInterval() != null
                    || isUnfinished && after.continuous());
    if (interval.isPresent() && after.continuous()) requireContinuous(entry, vm, after);
    Settings.optional(change.standby()).ifPresent(host -> requireStandby(entry, vm, host));
    for (String key : Settings.names(Settings.difference(VmSettings.DEFAULTS, vm.settings())))
      if (!Settings.names(wanted).contains(key)) plan.keep("vms.%s.%s".formatted(entry.name, key));

    List<String> disks =
        vm.info().disks().stream()
            .map(VmInfo.Disk::target)
            .filter(disk -> !after.exclude().contains(disk))
            .toList();
    List<String> missing = declareVolumes(entry, vm, after.exclude());
    boolean isUnchanged = vm.isBackedUp() && missing.isEmpty() && Settings.isEmpty(change);
    if (isUnchanged && !isUnfinished) return;
    String description =
        !vm.isBackedUp()
            ? "add" + (Settings.isEmpty(wanted) ? "" : ": " + Settings.describe(wanted))
            : Settings.isEmpty(change)
                ? "add " + String.join(", ", missing)
                : Settings.describeChange(vm.settings(), change);
    var request =
        new AddVmRequest(
            Optional.of(vm.info().uuid()),
            Optional.of(vm.storage().name()),
            disks,
            after.exclude(),
            Objects.requireNonNullElse(change.archives(), List.of()),
            Optional.ofNullable(change.scratch()),
            Optional.ofNullable(change.scratchLimit()).map(SizeParser::parse),
            Optional.empty(),
            interval,
            Optional.ofNullable(isUnfinished ? wanted.standby() : change.standby()));
    entry.change(
        Stage.VMS,
        isUnchanged ? "complete its setup" : description,
        new ConfigOperation.AddVm(request));
    if (entry.isPostponed()) hostsWithPostponedVms.add(vm.storage().host());
  }

  /** After a failover, the old host may still have the VM. The one that is backed up wins. */
  private Optional<GroupState.Vm> find(String name) {
    List<GroupState.Vm> found = new ArrayList<>(state.vms());
    found.removeIf(vm -> !vm.info().name().equals(name) && !vm.info().uuid().equals(name));
    if (found.stream().anyMatch(GroupState.Vm::isBackedUp)) found.removeIf(vm -> !vm.isBackedUp());
    if (found.size() > 1)
      throw new IllegalArgumentException(
          "several hosts have such a VM. Use its UUID, or add it once with 'backstay vm add --host'");
    return found.stream().findFirst();
  }

  /** The VM may be on a host whose storage server has yet to be created. */
  private void planUnknown(PlanBuilder.Entry entry) {
    List<String> future = new ArrayList<>(plan.serversWithRole(Role.STORAGE));
    state.servers().forEach(server -> future.remove(server.name()));
    if (future.isEmpty())
      throw new IllegalArgumentException(
          "no host has such a virtual machine; see: backstay vm list");
    entry.pending("add", "apply the file again after adding " + String.join(", ", future));
    Predicate<String> isOwn = Names.selectorPattern(Names.VM + entry.name).asMatchPredicate();
    Stream.concat(
            Stream.of(VmVolumes.volumeName(entry.name, VmDisk.DEFINITION)),
            plan.wanted.volumes().keySet().stream().filter(isOwn))
        .forEach(volume -> {
          plan.storageOfVolume.putIfAbsent(volume, future.getFirst());
          plan.postponed.add(volume);
        });
  }

  /**
   * Lets the rest of the file refer to the VM's volumes, and returns those that do not exist yet.
   */
  private List<String> declareVolumes(
      PlanBuilder.Entry entry, GroupState.Vm vm, List<String> excluded) {
    Stream<String> disks =
        vm.info().disks().stream()
            .filter(disk -> disk.problem().isEmpty() && !excluded.contains(disk.target()))
            .map(VmInfo.Disk::target);
    List<String> missing =
        Stream.concat(disks, Stream.of(VmDisk.DEFINITION))
            .map(target -> VmVolumes.volumeName(vm.info().prefix(), target))
            .filter(volume -> !state.volumes().containsKey(volume))
            .toList();
    missing.forEach(volume -> plan.storageOfVolume.put(volume, vm.storage().name()));
    if (entry.isPostponed()) plan.postponed.addAll(missing);
    return missing;
  }

  /** Without a policy, {@code vm add} would add one that the file does not show. */
  private void requireContinuous(PlanBuilder.Entry entry, GroupState.Vm vm, VmSettings settings) {
    String definition = VmVolumes.volumeName(vm.info().prefix(), VmDisk.DEFINITION);
    try {
      SetVolumePlan.requireCaptureSeconds(
          SetVolumeWorkflow.Input.ofCutInterval(definition, settings.cutInterval())
              .toUpdate()
              .cutSeconds()
              .orElseThrow());
    } catch (BackstayException e) {
      entry.error("cutInterval", e.error().message());
    }
    if (state.withPoints().contains(definition)) return;
    Map<String, PolicySettings> policies = plan.policiesCovering(definition);
    if (policies.isEmpty())
      entry.error(
          "continuous",
          "add a policy for vm:%s, which determines how long its points are kept"
              .formatted(vm.info().prefix()));
    for (PolicySettings policy : policies.values())
      if (policy.copies() != null) policy.copies().forEach(entry::dependOn);
  }

  private void requireStandby(PlanBuilder.Entry entry, GroupState.Vm vm, String host) {
    if (host.equals(vm.storage().host()))
      entry.error("standby", "the VM is on %s itself".formatted(host));
    for (Role role : List.of(Role.STORAGE, Role.ARCHIVE))
      plan.serversWithRole(role).stream()
          .filter(server -> plan.servers.get(server).host().equals(host))
          .findFirst()
          .ifPresentOrElse(
              entry::dependOn,
              () ->
                  entry.error(
                      "standby", host + " is not a host with a storage server and an archive"));
  }

  private void planHost(PlanBuilder.Entry entry, HostSettings wanted) {
    if (wanted.allVms() == null) return;
    String host = HostPlanner.hostName(state, entry.name);
    boolean isOn = state.current().hosts().getOrDefault(host, HostSettings.DEFAULTS).allVms();
    if (!wanted.allVms()) {
      if (isOn)
        entry.pending(
            "stop adding new virtual machines", "backstay vm remove --all --host " + host);
      return;
    }
    wanted.servers(Role.STORAGE).forEach(entry::dependOn);
    if (hostsWithPostponedVms.contains(host)) plan.postponed.forEach(entry::dependOn);
    for (GroupState.Vm vm : state.vms())
      if (vm.storage().host().equals(host)
          && vm.info().coverage() != VmInfo.BackupInclusion.EXCLUDED
          && listed.add(vm)) declareVolumes(entry, vm, vm.settings().exclude());
    var request =
        new AddVmRequest(
            Optional.empty(),
            Optional.of(host),
            List.of(),
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    if (!isOn || plan.isUnfinished(UnfinishedChanges.Kind.VM, host))
      entry.change(Stage.VMS, "add all virtual machines", new ConfigOperation.AddVm(request));
  }
}
