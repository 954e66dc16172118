package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.placement.DrainPlan;
import io.backstay.workflow.placement.DrainTargets;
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

/** Collects facts for {@link DrainTargets} and {@link DrainPlan} from the servers that are up. */
final class DrainPlanner {
  private final ServerCalls calls;
  private final ServersAsked asked;

  DrainPlanner(ServerCalls calls) {
    this.calls = calls;
    this.asked = new ServersAsked(calls);
  }

  ForEachPlan drain(Plan.Head head, DrainWorkflow.Input input) throws RefusedException {
    CatalogView view = calls.catalog();
    Set<String> answering = new HashSet<>();
    Set<String> stale = new HashSet<>();
    Set<Role> having = Set.of(Role.STORAGE, Role.PROXY, Role.ARCHIVE);
    List<String> servers =
        view.servers().stream()
            .filter(server -> having.contains(server.role()))
            .map(ServerRecord::name)
            .toList();
    asked
        .volumes(servers)
        .forEach((server, answer) -> {
          answering.add(server);
          if (view.server(server).orElseThrow().role() == Role.STORAGE)
            stale.addAll(stale(view, answer));
        });
    Optional<String> to = Optional.ofNullable(input.to());
    List<ForEachPlan.Each> runs = new ArrayList<>();
    DrainTargets.choose(view, input.server(), to, answering, stale)
        .forEach((volume, target) -> {
          var each =
              new DrainVolumeWorkflow.Input(
                  volume, input.server(), target.orElse(null), input.acceptGap());
          Map<String, Object> fields = new TreeMap<>(Map.of("volume", volume));
          fields.put("server", input.server());
          target.ifPresent(one -> fields.put("to", one));
          fields.put("acceptGap", input.acceptGap());
          runs.add(new ForEachPlan.Each(volume, each.workflowId(), each.summary(), fields));
        });
    return new ForEachPlan(head, input.volume(), DrainVolumeWorkflow.TYPE, runs, null);
  }

  /** Volumes for which the storage server's record is older than the catalog's. */
  private static List<String> stale(CatalogView view, Reply.Volumes volumes) {
    return volumes.volumes().stream()
        .filter(one -> {
          ProtectionRecord record = view.volumes().get(one.volume());
          return record != null && one.recordVersion() < record.version();
        })
        .map(Reply.VolumeFacts::volume)
        .toList();
  }

  DrainPlan drainVolume(Plan.Head head, DrainVolumeWorkflow.Input input) throws RefusedException {
    ProtectionRecord record = calls.volume(input.volume());
    Set<String> servers = new TreeSet<>(record.copies());
    servers.addAll(record.archiveAndStorage(record.primary()));
    servers.add(input.server());
    if (input.to() != null) servers.add(input.to());
    return DrainPlan.choose(head, record, input.wanted(), asked.answers(input.volume(), servers));
  }
}
