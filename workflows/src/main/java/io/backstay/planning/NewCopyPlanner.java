package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.model.OperationReport;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.DiskFacts;
import io.backstay.wire.PoolFacts;
import io.backstay.wire.Reply;
import io.backstay.workflow.placement.NewCopiesPlan;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyChoice;
import io.backstay.workflow.placement.NewCopyChoice.Facts;
import io.backstay.workflow.placement.NewCopyChoice.Permission;
import io.backstay.workflow.placement.NewCopyPlan;
import io.backstay.workflow.placement.NewCopyWorkflow;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Collects the facts for {@link NewCopyChoice} from the servers that are up. */
public record NewCopyPlanner(ServerCalls calls) {
  /** With more reasons than this, they might not fit into the run's result. */
  private static final int REASONS_MAX = 100;

  /**
   * The storage servers, proxies and archives that answer, except archives that cannot read their
   * disks.
   */
  public Map<String, Reply.ServerFacts> up(CatalogView view) {
    List<String> servers =
        view.servers().stream()
            .filter(one -> one.role().storesVolumes())
            .map(ServerRecord::name)
            .toList();
    Map<String, Reply.ServerFacts> up =
        new HashMap<>(
            calls.askThoseThere(servers, new Command.Describe(), Reply.ServerFacts.class));
    up.values().removeIf(facts -> hasPool(facts, PoolFacts.State.UNAVAILABLE));
    return up;
  }

  private static boolean hasPool(Reply.ServerFacts facts, PoolFacts.State state) {
    return facts.pool().filter(pool -> pool.state() == state).isPresent();
  }

  /** Asks the archives that are {@link #up} for their volumes. */
  public Facts facts(
      CatalogView view, Map<String, Reply.ServerFacts> up, Command.ListVolumes which) {
    List<String> archives =
        view.servers(Role.ARCHIVE).stream()
            .map(ServerRecord::name)
            .filter(up::containsKey)
            .toList();
    Map<String, Map<String, Reply.VolumeFacts>> copies = new HashMap<>();
    Map<String, DiskFacts> disks = new HashMap<>();
    calls
        .askThoseThere(archives, which, Reply.Volumes.class)
        .forEach((archive, answer) -> {
          copies.put(archive, new HashMap<>());
          answer.volumes().forEach(one -> copies.get(archive).put(one.volume(), one));
          if (!hasPool(up.get(archive), PoolFacts.State.RESTORE_ONLY))
            up.get(archive).disk().ifPresent(disk -> disks.put(archive, disk));
        });
    return new Facts(view, up.keySet(), copies, disks, versionsAtStorage(view, up.keySet(), which));
  }

  /** Only the storage servers of volumes with a substitute are asked. */
  private Map<String, Long> versionsAtStorage(
      CatalogView view, Set<String> up, Command.ListVolumes which) {
    List<ProtectionRecord> records =
        view.volumes().values().stream()
            .filter(one -> which.includes(one.volume()) && !one.substitutes().isEmpty())
            .toList();
    List<String> storages =
        records.stream().map(ProtectionRecord::storage).filter(up::contains).distinct().toList();
    Map<String, Reply.Volumes> answers = calls.askThoseThere(storages, which, Reply.Volumes.class);
    Map<String, Long> versions = new HashMap<>();
    for (ProtectionRecord record : records)
      Optional.ofNullable(answers.get(record.storage()))
          .flatMap(answer -> ServerCalls.known(answer, record.volume()))
          .ifPresent(known -> versions.put(record.volume(), known.recordVersion()));
    return versions;
  }

  NewCopiesPlan newCopies(Plan.Head head, NewCopiesWorkflow.Input input) {
    if (!input.automatic()) input.volumes().forEach(calls::volume); // Refuses an unknown name.
    CatalogView view = calls.catalog();
    Facts facts = facts(view, up(view), new Command.ListVolumes());
    Predicate<String> selected =
        input.volumes().isEmpty() ? _ -> true : Set.copyOf(input.volumes())::contains;
    List<ForEachPlan.Each> runs = new ArrayList<>();
    Map<String, String> waiting = new TreeMap<>();
    for (NewCopyChoice.Need need :
        NewCopyChoice.of(facts, selected, permission(facts, input.automatic())))
      switch (need) {
        case NewCopyChoice.Copy copy ->
            runs.add(
                each(
                    new NewCopyWorkflow.Input(
                        copy.volume(), copy.from(), copy.to(), input.automatic())));
        case NewCopyChoice.Wait wait ->
            waiting.put(
                wait.volume(),
                waiting.size() < REASONS_MAX ? wait.why() : "see 'backstay repair status'");
        case NewCopyChoice.Done _ -> {}
      }
    return new NewCopiesPlan(
        new ForEachPlan(head, input.volume(), NewCopyWorkflow.TYPE, runs, null), waiting);
  }

  private static ForEachPlan.Each each(NewCopyWorkflow.Input input) {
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
    return new ForEachPlan.Each(input.volume(), input.workflowId(), input.summary(), fields);
  }

  NewCopyPlan newCopy(Plan.Head head, NewCopyWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    CatalogView view = calls.catalog();
    Facts facts = facts(view, up(view), new Command.ListVolumes(input.volume()));
    var need =
        NewCopyChoice.recheck(
            facts, record, input.from(), input.to(), permission(facts, input.automatic()));
    Command running =
        new Command.ListOperations(
            Optional.of(input.volume()), Command.ListOperations.Which.RUNNING);
    List<OperationReport> atStorage =
        facts.up().contains(record.storage())
            ? calls.ask(record.storage(), running, Reply.Operations.class).reports()
            : List.of();
    return NewCopyPlan.of(head, facts, record, input.to(), need, atStorage);
  }

  /** The worker has checked the policy's delay before it started an automatic run. */
  private static Permission permission(Facts facts, boolean isAutomatic) {
    return isAutomatic ? NewCopyChoice.unlessMostAreAway(facts) : Permission.GIVEN;
  }
}
