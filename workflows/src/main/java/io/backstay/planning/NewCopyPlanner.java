package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.Reply;
import io.backstay.workflow.placement.NewCopiesPlan;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyPlan;
import io.backstay.workflow.placement.NewCopyPolicy;
import io.backstay.workflow.placement.NewCopyPolicy.EligibilityCheck;
import io.backstay.workflow.placement.NewCopyPolicy.GroupState;
import io.backstay.workflow.placement.NewCopyWorkflow;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Collects the facts for {@link NewCopyPolicy} from the servers that are up. */
public final class NewCopyPlanner {
  /** With more reasons than this, they might not fit into the run's result. */
  private static final int REASONS_MAX = 100;

  private final ActivityRpcClient calls;

  public NewCopyPlanner(ActivityRpcClient calls) {
    this.calls = calls;
  }

  /**
   * The storage servers, proxies and archives that answer, except archives that cannot read their
   * disks.
   */
  public Map<String, Reply.ServerInfo> probeUsableServers(CatalogView view) {
    List<String> servers =
        view.servers().stream()
            .filter(server -> server.role().holdsVolumeData())
            .map(ServerRecord::name)
            .toList();
    Map<String, Reply.ServerInfo> up =
        new HashMap<>(
            calls.callAllReachable(servers, new Command.DescribeServer(), Reply.ServerInfo.class));
    up.values().removeIf(info -> hasPool(info, PoolInfo.State.UNAVAILABLE));
    return up;
  }

  private static boolean hasPool(Reply.ServerInfo info, PoolInfo.State state) {
    return info.pool().filter(pool -> pool.state() == state).isPresent();
  }

  /** Asks the archives that are {@link #probeUsableServers} for their volumes. */
  public GroupState collectState(
      CatalogView view, Map<String, Reply.ServerInfo> up, Command.ListVolumes which) {
    List<String> archives =
        view.servers(Role.ARCHIVE).stream()
            .map(ServerRecord::name)
            .filter(up::containsKey)
            .toList();
    Map<String, Map<String, Reply.VolumeInfo>> copies = new HashMap<>();
    Map<String, DiskSpaceInfo> disks = new HashMap<>();
    calls
        .callAllReachable(archives, which, Reply.Volumes.class)
        .forEach((archive, reply) -> {
          copies.put(archive, new HashMap<>());
          reply.volumes().forEach(volume -> copies.get(archive).put(volume.volume(), volume));
          if (!hasPool(up.get(archive), PoolInfo.State.RESTORE_ONLY))
            up.get(archive).disk().ifPresent(disk -> disks.put(archive, disk));
        });
    return new GroupState(
        view, up.keySet(), copies, disks, versionsAtStorage(view, up.keySet(), which));
  }

  /** Only the storage servers of volumes with a substitute are asked. */
  private Map<String, Long> versionsAtStorage(
      CatalogView view, Set<String> up, Command.ListVolumes which) {
    List<VolumeRecord> records =
        view.volumes().values().stream()
            .filter(
                record -> which.includesVolume(record.volume()) && !record.substitutes().isEmpty())
            .toList();
    List<String> storages =
        records.stream().map(VolumeRecord::storage).filter(up::contains).distinct().toList();
    Map<String, Reply.Volumes> replies =
        calls.callAllReachable(storages, which, Reply.Volumes.class);
    Map<String, Long> versions = new HashMap<>();
    for (VolumeRecord record : records)
      Optional.ofNullable(replies.get(record.storage()))
          .flatMap(reply -> ActivityRpcClient.existingVolume(reply, record.volume()))
          .ifPresent(known -> versions.put(record.volume(), known.recordVersion()));
    return versions;
  }

  NewCopiesPlan planNewCopies(Plan.Head head, NewCopiesWorkflow.Input input) {
    if (!input.automatic())
      input.volumes().forEach(calls::lookUpVolume); // Refuses an unknown name.
    CatalogView view = calls.fetchCatalog();
    GroupState groupState = collectState(view, probeUsableServers(view), new Command.ListVolumes());
    Predicate<String> selected =
        input.volumes().isEmpty() ? _ -> true : Set.copyOf(input.volumes())::contains;
    List<ForEachPlan.ChildSpec> runs = new ArrayList<>();
    Map<String, String> waiting = new TreeMap<>();
    for (NewCopyPolicy.Decision decision :
        NewCopyPolicy.decideAll(groupState, selected, permission(groupState, input.automatic())))
      switch (decision) {
        case NewCopyPolicy.MakeCopy copy ->
            runs.add(
                childSpec(
                    new NewCopyWorkflow.Input(
                        copy.volume(), copy.from(), copy.to(), input.automatic())));
        case NewCopyPolicy.Deferred deferred ->
            waiting.put(
                deferred.volume(),
                waiting.size() < REASONS_MAX ? deferred.message() : "see 'backstay repair status'");
        case NewCopyPolicy.Satisfied _ -> {}
      }
    return new NewCopiesPlan(
        new ForEachPlan(head, input.volume(), NewCopyWorkflow.TYPE, runs, null), waiting);
  }

  private static ForEachPlan.ChildSpec childSpec(NewCopyWorkflow.Input input) {
    Map<String, Object> fields =
        new TreeMap<>(
            Map.of(
                "volume",
                input.volume(),
                "from",
                input.from(),
                "to",
                input.to(),
                "automatic",
                input.automatic()));
    return new ForEachPlan.ChildSpec(input.volume(), input.workflowId(), input.summary(), fields);
  }

  NewCopyPlan planNewCopy(Plan.Head head, NewCopyWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    CatalogView view = calls.fetchCatalog();
    GroupState groupState =
        collectState(view, probeUsableServers(view), new Command.ListVolumes(input.volume()));
    var decision =
        NewCopyPolicy.recheckPlannedCopy(
            groupState,
            record,
            input.from(),
            input.to(),
            permission(groupState, input.automatic()));
    Command running =
        new Command.ListOperations(
            Optional.of(input.volume()), Command.ListOperations.Filter.RUNNING);
    List<OperationReport> atStorage =
        groupState.up().contains(record.storage())
            ? calls.call(record.storage(), running, Reply.Operations.class).reports()
            : List.of();
    return NewCopyPlan.chooseNextStep(head, groupState, record, input.to(), decision, atStorage);
  }

  /** The worker has checked the policy's delay before it started an automatic run. */
  private static EligibilityCheck permission(GroupState groupState, boolean isAutomatic) {
    return isAutomatic ? NewCopyPolicy.majorityUpCheck(groupState) : EligibilityCheck.ALWAYS;
  }
}
