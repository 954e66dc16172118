package io.backstay.client.vm;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.BackupPolicySummary;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.model.BackstayException;
import io.backstay.model.CaptureStatus;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VmDisk;
import io.backstay.model.VmVolumes;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VmCommand;
import io.backstay.workflow.volume.SetVolumePlan;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The steps of {@link AddVmRequest} that switch continuous backup on or off.
 *
 * @param cutInterval see {@link SetVolumeWorkflow.Input#cutInterval}
 */
record ContinuousVmSetup(ClientConnection connection, RunAwaiter awaiter, String cutInterval) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final int POLLS_MAX = 120;

  boolean isOn() {
    return !cutInterval.equals(SetVolumeWorkflow.Input.NONE);
  }

  /** Checks that a VM supports continuous backup of these disks, and returns warnings. */
  List<String> check(GroupVmInventory.HostedVm vm, List<String> targets)
      throws BackstayException, IOException, InterruptedException {
    SetVolumePlan.requireCaptureSeconds(input(vm).toUpdate().cutSeconds().orElseThrow());
    return connection
        .serverRpc()
        .query(
            vm.storage().name(),
            new VmCommand.CheckCapture(vm.vm().uuid(), targets),
            Reply.VmIncluded.class)
        .warnings();
  }

  /**
   * Adds the default retention to a policy without one, if its VMs are new. Otherwise, retention
   * could remove points that an operator wants to keep.
   */
  BackupPolicySpec withDefaultRetention(BackupPolicySpec policy)
      throws BackstayException, IOException, InterruptedException {
    BackupPolicySpec retaining =
        defaultPolicy(policy.name(), policy.volumes(), policy.interval(), policy.copies());
    return policy.keep().isEmpty()
            && (isNew(policy.volumes()) || new ScheduleClient(connection).hasPolicy(retaining))
        ? retaining
        : policy;
  }

  /** Adds one policy if all selected VMs are new, and otherwise one for each new VM. */
  void addDefaultPolicies(String name, String selection, List<GroupVmInventory.HostedVm> vms)
      throws BackstayException, IOException, InterruptedException {
    if (addPolicyIfNew(name, selection)) return;
    for (GroupVmInventory.HostedVm vm : vms)
      addPolicyIfNew(vm.vm().prefix(), Names.VM + vm.vm().prefix());
  }

  private boolean addPolicyIfNew(String name, String selection)
      throws BackstayException, IOException, InterruptedException {
    if (!isNew(selection)) return false;
    new ScheduleClient(connection)
        .ensurePolicy(
            defaultPolicy(name, selection, AddVmRequest.CONTINUOUS_BACKUP_INTERVAL, List.of()));
    return true;
  }

  private static BackupPolicySpec defaultPolicy(
      String name, String selection, Duration interval, List<String> copies) {
    var keep = new RetentionPolicy(0, Duration.ofDays(1), 48, 14, 0, 0, 0, ZoneId.systemDefault());
    return new BackupPolicySpec(
        name, selection, interval, Optional.of(keep), copies, Optional.empty(), Optional.empty());
  }

  /** Whether no selected volume has a policy or a point. */
  private boolean isNew(String selection)
      throws BackstayException, IOException, InterruptedException {
    List<String> volumes =
        connection.serverRpc().fetchCatalog().volumes().keySet().stream()
            .filter(Names.selectorPattern(selection).asMatchPredicate())
            .toList();
    for (BackupPolicySummary policy : new ScheduleClient(connection).listBackupPolicies())
      if (!Collections.disjoint(policy.covers(), volumes)) return false;
    for (String volume : volumes) if (newestPoint(volume).isPresent()) return false;
    return true;
  }

  /**
   * Changes one VM after the other, and throws the first failure at the end. Once a VM's setting is
   * stored, a worker starts the same backup, so an interruption is harmless.
   */
  void apply(List<GroupVmInventory.HostedVm> vms, Consumer<String> warn)
      throws BackstayException, IOException, InterruptedException {
    RunClient runs = new RunClient(connection);
    List<BackstayException> failures = new ArrayList<>();
    for (GroupVmInventory.HostedVm vm : vms)
      try {
        awaiter.follow(runs.start(input(vm)));
        if (isOn()) AddVmRequest.backUp(runs, awaiter, Names.VM + vm.vm().prefix());
      } catch (BackstayException e) {
        if (vms.size() == 1 || e.error().code() == ErrorCode.CANCELLED) throw e;
        warn.accept("%s failed: %s".formatted(vm.vm().name(), e.getMessage()));
        failures.add(e);
      }
    if (!failures.isEmpty()) throw failures.getFirst();
  }

  /**
   * Waits until the archive has a continuous point of a running VM.
   *
   * @throws BackstayException {@code not-confirmed} after a minute
   */
  void awaitFirstPoint(GroupVmInventory.HostedVm vm)
      throws BackstayException, IOException, InterruptedException {
    for (int poll = 0; poll < POLLS_MAX; poll++) {
      if (!vm.vm().running()
          || newestPoint(input(vm).volume())
              .filter(point -> point.proof() == Point.ConsistencyProof.CONTINUOUS)
              .isPresent()) return;
      connection.env().sleep(POLL_INTERVAL);
    }
    Reply.Captures captures =
        connection
            .serverRpc()
            .query(vm.storage().name(), new VmCommand.ListCaptures(), Reply.Captures.class);
    throw ErrorCode.NOT_CONFIRMED
        .exception("%s is backed up, but has no continuous point yet".formatted(vm.vm().name()))
        .found(
            Optional.ofNullable(captures.vms().get(vm.vm().prefix()))
                .flatMap(CaptureStatus::reason)
                .orElse("none has reached the archive"))
        .next("Backstay keeps trying; see: backstay vm list");
  }

  private Optional<Point> newestPoint(String volume)
      throws BackstayException, IOException, InterruptedException {
    ServerRpc servers = connection.serverRpc();
    return servers
        .query(
            servers.fetchCatalog().volumes().get(volume).primary(),
            new Command.ListPoints(volume, 0, 1),
            Reply.Points.class)
        .points()
        .stream()
        .findFirst();
  }

  private SetVolumeWorkflow.Input input(GroupVmInventory.HostedVm vm) {
    return SetVolumeWorkflow.Input.ofCutInterval(
        VmVolumes.volumeName(vm.vm().prefix(), VmDisk.DEFINITION), cutInterval);
  }
}
