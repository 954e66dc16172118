package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.DeviceInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.volume.AddVolumePlan;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumePlan;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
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
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  public VolumePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.queries = new ServerQueries(context.calls());
  }

  @Override
  public AddVolumePlan planAddVolume(AddVolumeWorkflow.Input input, String run) {
    return planOrFail(() -> new AddVolumePlanner(calls).plan(context.head(), input, run));
  }

  @Override
  public DeleteVolumePlan planDeleteVolume(DeleteVolumeWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    TreeSet<String> servers = new TreeSet<>(record.allArchives());
    servers.addAll(record.storages().stream().limit(1).toList());
    Set<String> serversWithVolume =
        new HashSet<>(queries.volumeInfo(input.volume(), List.copyOf(servers)).keySet());
    if (input.keepPoints() != null)
      return planOrFail(() ->
          DeleteVolumePlan.forRetirement(
              context.head(), record, serversWithVolume, context.env().now()));
    calls.fetchCatalog().servers(Role.PROXY).forEach(proxy -> serversWithVolume.add(proxy.name()));
    List<String> left = queries.formerArchives(calls.fetchCatalog(), record);
    return planOrFail(
        () -> DeleteVolumePlan.choose(context.head(), record, serversWithVolume, left));
  }

  @Override
  public UndeletePlan planUndelete(UndeleteWorkflow.Input input) {
    return planOrFail(() -> new UndeletePlanner(calls).plan(context.head(), input));
  }

  @Override
  public ResizePlan planResize(ResizeWorkflow.Input input) {
    VolumeRecord record = context.requireActiveVolume(input.volume());
    List<String> servers = new ArrayList<>(record.allArchives());
    servers.addAll(record.storages());
    ResizePlan.CurrentState currentState =
        new ResizePlan.CurrentState(
            userSuppliedDevice(record), queries.volumeInfo(record.volume(), servers));
    return planOrFail(
        () -> ResizePlan.choose(context.head(), record, input.sizeBytes(), currentState));
  }

  @Override
  public SetVolumePlan planSetVolume(SetVolumeWorkflow.Input input) {
    if (input.share() != null) return setSharing(calls.lookUpVolume(input.volume()), input.share());
    VolumeRecord record = context.requireActiveVolume(input.volume());
    if (input.device() != null)
      return planOrFail(() -> setDevice(record, HostPath.parse("device", input.device())));
    String storage = record.storage();
    Optional<Reply.VolumeInfo> source =
        Optional.ofNullable(queries.volumeInfo(record.volume(), List.of(storage)).get(storage));
    if (VmVolumes.isDefinitionVolume(record)
        && input.cutInterval() != null
        && input.equals(SetVolumeWorkflow.Input.ofCutInterval(input.volume(), input.cutInterval())))
      return planOrFail(() ->
          SetVolumePlan.forCapture(
              context.head(), record, input.toUpdate().cutSeconds().orElseThrow(), source));
    return planOrFail(() ->
        SetVolumePlan.choose(
            context.head(), calls.fetchCatalog(), record, input.toUpdate(), source));
  }

  private SetVolumePlan setSharing(VolumeRecord record, boolean isAllowed) {
    List<String> servers =
        Stream.concat(record.allArchives().stream(), record.storages().stream().limit(1)).toList();
    Map<String, Reply.VolumeInfo> info = queries.volumeInfo(record.volume(), servers);
    return planOrFail(() -> SetVolumePlan.forSharing(context.head(), record, isAllowed, info));
  }

  private SetVolumePlan setDevice(VolumeRecord record, HostPath hostPath) throws BackstayException {
    CatalogView view = calls.fetchCatalog();
    String volume = record.volume();
    String storage = SetVolumePlan.storageOnHost(view, record, hostPath.host());
    Map<String, Reply.VolumeInfo> info =
        new TreeMap<>(queries.volumeInfo(volume, List.of(storage)));
    // A reachable server that does not have the volume yet is absent from info.
    Map<String, Optional<Reply.VolumeInfo>> replies = Map.of();
    if (record.kind() == VolumeKind.PLAIN
        && (info.isEmpty() || !storage.equals(record.storage()))) {
      List<String> others =
          Stream.concat(
                  record.allArchives().stream(),
                  view.servers(Role.STORAGE).stream().map(ServerRecord::name))
              .toList();
      replies = queries.volumeInfoIfReachable(volume, others);
      replies.forEach((server, reply) -> reply.ifPresent(known -> info.put(server, known)));
    }
    Reply.DeviceFound found = queries.inspectDevice(storage, hostPath.path(), Optional.of(volume));
    SetVolumePlan plan =
        SetVolumePlan.forDeviceChange(
            context.head(),
            record,
            storage,
            found,
            info,
            SetVolumePlan.primaryAfterHostLoss(view, record, storage, info));
    plan.requireReachableRecipients(replies.keySet());
    return plan;
  }

  private Optional<DeviceInfo> userSuppliedDevice(VolumeRecord record) {
    if (record.kind() == VolumeKind.LOGGED) {
      Reply.DefaultPaths own =
          calls.call(
              record.storage(),
              new Command.FindDefaultPaths(record.volume()),
              Reply.DefaultPaths.class);
      if (own.data().equals(record.device())) return Optional.empty();
    }
    return Optional.of(
        queries.inspectDevice(record.storage(), record.device(), Optional.empty()).info());
  }
}
