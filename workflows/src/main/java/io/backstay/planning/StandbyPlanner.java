package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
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

/** Collects the facts for plans that involve a volume's standby (rule R8). */
record StandbyPlanner(ServerCalls calls) {

  StandbyPlan standby(Plan.Head head, ChangeStandbyWorkflow.Input input) throws RefusedException {
    ProtectionRecord record = calls.volume(input.volume());
    record.requireActive();
    String storage = input.storage();
    if (input.gone()) return StandbyPlan.remove(head, record, storage, false);
    StandbyPlan.requireOther(calls.catalog(), record, storage);
    Optional<Reply.VolumeFacts> there = facts(storage, record.volume());
    if (input.remove()) return StandbyPlan.remove(head, record, storage, there.isPresent());
    StandbyPlan.requireDetached(record, storage, facts(record.storage(), record.volume()));
    Reply.OwnPlace own =
        calls.ask(storage, new Command.FindOwnPlace(record.volume()), Reply.OwnPlace.class);
    Reply.DeviceFound device =
        examined(storage, Optional.ofNullable(input.device()).orElse(own.data()));
    if (input.device() != null) StandbyPlan.requireRoom(record, storage, device.facts());
    return StandbyPlan.add(
        head, record, storage, there.isPresent(), device, examined(storage, own.log()).facts());
  }

  private Reply.DeviceFound examined(String storage, String path) {
    return calls.ask(
        storage, new Command.ExamineDevice(path, Optional.empty()), Reply.DeviceFound.class);
  }

  private Optional<Reply.VolumeFacts> facts(String server, String volume) {
    return ServerCalls.known(
        calls.ask(server, new Command.ListVolumes(volume), Reply.Volumes.class), volume);
  }

  SwitchTargetPlan switchTarget(
      Plan.Head head, SwitchTargetWorkflow.Input input, SwitchTargetPlan.Step step)
      throws RefusedException {
    ProtectionRecord record = calls.volume(input.volume());
    SwitchTargetPlan.requireStandby(calls.catalog(), record, input.to());
    Map<String, Reply.VolumeFacts> facts = new TreeMap<>();
    if (step == SwitchTargetPlan.Step.SUCCEED) {
      for (String server : new String[] {input.to(), record.primary()})
        facts(server, record.volume()).ifPresent(known -> facts.put(server, known));
      // The target may be unreachable; the user can choose to proceed anyway.
      calls
          .askIfThere(
              record.storage(), new Command.ListVolumes(record.volume()), Reply.Volumes.class)
          .flatMap(volumes -> ServerCalls.known(volumes, record.volume()))
          .ifPresent(known -> facts.put(record.storage(), known));
    }
    return SwitchTargetPlan.choose(head, record, input.to(), step, facts, input.acceptDifference());
  }
}
