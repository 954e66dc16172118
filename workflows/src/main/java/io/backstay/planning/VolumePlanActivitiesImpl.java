package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.seam.DeviceFacts;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.volume.AddVolumePlan;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.ClearVolumePlan;
import io.backstay.workflow.volume.ClearVolumeWorkflow;
import io.backstay.workflow.volume.ResizePlan;
import io.backstay.workflow.volume.ResizeWorkflow;
import io.backstay.workflow.volume.SetVolumePlan;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.UndeletePlan;
import io.backstay.workflow.volume.UndeleteWorkflow;
import io.backstay.workflow.volume.VolumePlanActivities;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Queries the servers to choose the changes to a volume's record, and the servers that need them.
 */
public final class VolumePlanActivitiesImpl implements VolumePlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;
  private final ServersAsked asked;

  public VolumePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.asked = new ServersAsked(context.calls());
  }

  @Override
  public AddVolumePlan planAddVolume(AddVolumeWorkflow.Input input, String run) {
    return chosen(() -> new AddVolumePlanner(calls).plan(context.head(), input, run));
  }

  @Override
  public ClearVolumePlan planClearVolume(ClearVolumeWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    TreeSet<String> servers = new TreeSet<>(record.copies());
    servers.addAll(record.storages().stream().limit(1).toList());
    Set<String> knowing = new HashSet<>(asked.facts(input.volume(), List.copyOf(servers)).keySet());
    if (input.keepPoints() != null)
      return chosen(
          () -> ClearVolumePlan.retire(context.head(), record, knowing, context.time().now()));
    calls.catalog().servers(Role.PROXY).forEach(proxy -> knowing.add(proxy.name()));
    List<String> left = asked.left(calls.catalog(), record);
    return chosen(() -> ClearVolumePlan.choose(context.head(), record, knowing, left));
  }

  @Override
  public UndeletePlan planUndelete(UndeleteWorkflow.Input input) {
    return chosen(() -> new UndeletePlanner(calls).plan(context.head(), input));
  }

  @Override
  public ResizePlan planResize(ResizeWorkflow.Input input) {
    ProtectionRecord record = context.active(input.volume());
    List<String> servers = new ArrayList<>(record.copies());
    servers.addAll(record.storages());
    ResizePlan.Found found =
        new ResizePlan.Found(givenDevice(record), asked.facts(record.volume(), servers));
    return chosen(() -> ResizePlan.choose(context.head(), record, input.sizeBytes(), found));
  }

  @Override
  public SetVolumePlan planSetVolume(SetVolumeWorkflow.Input input) {
    ProtectionRecord record = context.active(input.volume());
    if (input.device() != null)
      return chosen(() -> setDevice(record, Place.parse("device", input.device())));
    String storage = record.storage();
    Optional<Reply.VolumeFacts> source =
        Optional.ofNullable(asked.facts(record.volume(), List.of(storage)).get(storage));
    return chosen(() ->
        SetVolumePlan.choose(context.head(), calls.catalog(), record, input.wanted(), source));
  }

  private SetVolumePlan setDevice(ProtectionRecord record, Place place) throws RefusedException {
    CatalogView view = calls.catalog();
    String volume = record.volume();
    String storage = SetVolumePlan.storageAt(view, record, place.node());
    Map<String, Reply.VolumeFacts> facts = new TreeMap<>(asked.facts(volume, List.of(storage)));
    if (record.kind() == VolumeKind.PLAIN
        && (facts.isEmpty() || !storage.equals(record.storage()))) {
      List<String> others =
          Stream.concat(
                  record.copies().stream(),
                  view.servers(Role.STORAGE).stream().map(ServerRecord::name))
              .toList();
      asked
          .answers(volume, others)
          .forEach((server, answer) -> answer.ifPresent(known -> facts.put(server, known)));
    }
    Reply.DeviceFound found = asked.device(storage, place.path(), Optional.of(volume));
    return SetVolumePlan.chooseDevice(
        context.head(),
        record,
        storage,
        found,
        facts,
        SetVolumePlan.newPrimary(view, record, storage, facts));
  }

  private Optional<DeviceFacts> givenDevice(ProtectionRecord record) {
    if (record.kind() == VolumeKind.LOGGED) {
      Reply.OwnPlace own =
          calls.ask(
              record.storage(), new Command.FindOwnPlace(record.volume()), Reply.OwnPlace.class);
      if (own.data().equals(record.device())) return Optional.empty();
    }
    return Optional.of(asked.device(record.storage(), record.device(), Optional.empty()).facts());
  }
}
