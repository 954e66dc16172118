package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.StandbyPlan;
import io.backstay.workflow.standby.SwitchTargetPlan;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Collects the facts for plans that involve a volume's standby. */
final class StandbyPlanner {
  private final ActivityRpcClient calls;

  StandbyPlanner(ActivityRpcClient calls) {
    this.calls = calls;
  }

  StandbyPlan planStandby(Plan.Head head, ChangeStandbyWorkflow.Input input)
      throws BackstayException {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    record.requireNotRetired();
    String storage = input.storage();
    if (input.gone()) return StandbyPlan.forRemoval(head, record, storage, false);
    StandbyPlan.requireEligibleServer(calls.fetchCatalog(), record, storage);
    Optional<Reply.VolumeInfo> there = info(storage, record.volume());
    if (input.remove()) return StandbyPlan.forRemoval(head, record, storage, there.isPresent());
    StandbyPlan.requireNoAttachedDevice(record, storage, info(record.storage(), record.volume()));
    Reply.DefaultPaths own =
        calls.call(
            storage, new Command.FindDefaultPaths(record.volume()), Reply.DefaultPaths.class);
    Reply.DeviceFound device =
        inspectDevice(storage, Optional.ofNullable(input.device()).orElse(own.data()));
    if (input.device() != null) StandbyPlan.requireSpace(record, storage, device.info());
    return StandbyPlan.forAddition(
        head, record, storage, there.isPresent(), device, inspectDevice(storage, own.log()).info());
  }

  private Reply.DeviceFound inspectDevice(String storage, String path) {
    return calls.call(
        storage, new Command.ExamineDevice(path, Optional.empty()), Reply.DeviceFound.class);
  }

  private Optional<Reply.VolumeInfo> info(String server, String volume) {
    return ActivityRpcClient.existingVolume(
        calls.call(server, new Command.ListVolumes(volume), Reply.Volumes.class), volume);
  }

  SwitchTargetPlan planSwitchTarget(
      Plan.Head head, SwitchTargetWorkflow.Input input, SwitchTargetPlan.Step step)
      throws BackstayException {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    SwitchTargetPlan.requireStandby(calls.fetchCatalog(), record, input.to());
    Map<String, Reply.VolumeInfo> info = new TreeMap<>();
    if (step == SwitchTargetPlan.Step.MARK_SUCCESSOR) {
      for (String server : new String[] {input.to(), record.primary()})
        info(server, record.volume()).ifPresent(known -> info.put(server, known));
      // The target may be unreachable; the user can choose to proceed anyway.
      calls
          .callIfReachable(
              record.storage(), new Command.ListVolumes(record.volume()), Reply.Volumes.class)
          .flatMap(volumes -> ActivityRpcClient.existingVolume(volumes, record.volume()))
          .ifPresent(known -> info.put(record.storage(), known));
    }
    return SwitchTargetPlan.choose(head, record, input.to(), step, info, input.acceptDifference());
  }
}
