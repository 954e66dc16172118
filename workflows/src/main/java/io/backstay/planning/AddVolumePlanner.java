package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationReport;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.volume.AddVolumePlan;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

final class AddVolumePlanner {
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  AddVolumePlanner(ActivityRpcClient calls) {
    this.calls = calls;
    this.queries = new ServerQueries(calls);
  }

  AddVolumePlan plan(Plan.Head head, AddVolumeWorkflow.Input input, String run)
      throws BackstayException {
    AddVolumePlan.Request request = input.toRequest();
    CatalogView view = calls.fetchCatalog();
    Set<String> unreachable =
        AddVolumePlan.needsAutomaticPlacement(view, request)
            ? queries.unreachableArchives(view, input.volume())
            : Set.of();
    AddVolumePlan.ServerAssignment serverAssignment =
        AddVolumePlan.assignServers(view, request, unreachable);
    AddVolumePlan.InspectedPaths inspectedPaths =
        inspectPaths(request, serverAssignment.storage().name());
    Optional<VolumeRecord> existing = Optional.ofNullable(view.volumes().get(input.volume()));
    Map<String, Optional<Reply.VolumeInfo>> replies =
        queries.volumeInfoIfReachable(
            input.volume(), serverAssignment.archives().stream().map(ServerRecord::name).toList());
    if (existing.isEmpty())
      AddVolumePlan.requireArchivesReachable(serverAssignment, replies.keySet());
    Set<String> serversWithVolume = new TreeSet<>();
    if (existing.isPresent()) {
      serversWithVolume.addAll(
          queries.volumeInfo(input.volume(), List.of(serverAssignment.storage().name())).keySet());
      replies.forEach((server, info) -> {
        if (info.isPresent()) serversWithVolume.add(server);
      });
      // If a finished run is reset, it receives its previous result again.
      serversWithVolume.removeIf(server -> wasAddedByRun(run, server, input.volume()));
      // An unreachable archive gets the volume later, once the diagnosis finds the copy missing.
      for (ServerRecord archive : serverAssignment.archives())
        if (!replies.containsKey(archive.name())) serversWithVolume.add(archive.name());
    }
    return AddVolumePlan.choose(
        head, request, serverAssignment, inspectedPaths, existing, serversWithVolume);
  }

  private AddVolumePlan.InspectedPaths inspectPaths(AddVolumePlan.Request request, String storage) {
    if (request.log().isEmpty())
      return AddVolumePlan.InspectedPaths.of(
          device(storage, request.device().orElseThrow()), Optional.empty());
    Reply.DefaultPaths own =
        calls.call(
            storage, new Command.FindDefaultPaths(request.volume()), Reply.DefaultPaths.class);
    DeviceInfo log = device(storage, request.log().get().path().orElse(own.log())).info();
    return AddVolumePlan.InspectedPaths.of(
        device(storage, request.device().orElse(own.data())), Optional.of(log));
  }

  private Reply.DeviceFound device(String storage, String path) {
    return queries.inspectDevice(storage, path, Optional.empty());
  }

  /** Whether this run already added the volume to the server; a retry must get the same result. */
  private boolean wasAddedByRun(String run, String server, String volume) {
    String operation = run + "/" + AddVolumeWorkflow.Input.stepName(server);
    return calls.callAllowingErrorReply(server, new Command.WatchOperation(operation, volume))
            instanceof Reply.Operation known
        && known.report().state() == OperationReport.State.DONE;
  }
}
