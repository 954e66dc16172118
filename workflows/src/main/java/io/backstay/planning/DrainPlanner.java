package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.placement.DrainDestinationSelector;
import io.backstay.workflow.placement.DrainPlan;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Collects facts for {@link DrainDestinationSelector} and {@link DrainPlan} from the servers that
 * are up.
 */
final class DrainPlanner {
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  DrainPlanner(ActivityRpcClient calls) {
    this.calls = calls;
    this.queries = new ServerQueries(calls);
  }

  ForEachPlan planDrain(Plan.Head head, DrainWorkflow.Input input) throws BackstayException {
    CatalogView view = calls.fetchCatalog();
    Set<String> reachable = new HashSet<>();
    Set<String> stale = new HashSet<>();
    Set<Role> serversWithVolume = Set.of(Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    List<String> servers =
        view.servers().stream()
            .filter(server -> serversWithVolume.contains(server.role()))
            .map(ServerRecord::name)
            .toList();
    queries
        .listVolumes(servers)
        .forEach((server, reply) -> {
          reachable.add(server);
          if (view.findServer(server).orElseThrow().role() == Role.STORAGE)
            stale.addAll(stale(view, reply));
        });
    Optional<String> to = Optional.ofNullable(input.to());
    List<ForEachPlan.ChildSpec> runs = new ArrayList<>();
    DrainDestinationSelector.choose(view, input.server(), to, reachable, stale)
        .forEach((volume, target) -> {
          var childInput =
              new DrainVolumeWorkflow.Input(
                  volume, input.server(), target.orElse(null), input.acceptGap());
          Map<String, Object> fields = new TreeMap<>(Map.of("volume", volume));
          fields.put("server", input.server());
          target.ifPresent(candidate -> fields.put("to", candidate));
          fields.put("acceptGap", input.acceptGap());
          runs.add(
              new ForEachPlan.ChildSpec(
                  volume, childInput.workflowId(), childInput.summary(), fields));
        });
    return new ForEachPlan(head, input.volume(), DrainVolumeWorkflow.TYPE, runs, null);
  }

  /** Volumes for which the storage server's record is older than the catalog's. */
  private static List<String> stale(CatalogView view, Reply.Volumes volumes) {
    return volumes.volumes().stream()
        .filter(volume -> {
          VolumeRecord record = view.volumes().get(volume.volume());
          return record != null && volume.recordVersion() < record.version();
        })
        .map(Reply.VolumeInfo::volume)
        .toList();
  }

  DrainPlan planDrainVolume(Plan.Head head, DrainVolumeWorkflow.Input input)
      throws BackstayException {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    Set<String> servers = new TreeSet<>(record.allArchives());
    servers.addAll(record.archiveAndStorage(record.primary()));
    servers.add(input.server());
    if (input.to() != null) servers.add(input.to());
    return DrainPlan.chooseNextStep(
        head, record, input.toRequest(), queries.volumeInfoIfReachable(input.volume(), servers));
  }
}
