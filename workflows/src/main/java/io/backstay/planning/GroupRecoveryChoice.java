package io.backstay.planning;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.model.PoolWork;
import io.backstay.workflow.core.Summary;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.recovery.GroupRecoveryPlan;
import io.backstay.workflow.recovery.GroupRecoveryPlan.DiskRepair;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/** Sorts the findings of a diagnosis by the procedure that repairs them. */
public final class GroupRecoveryChoice {
  private static final Set<Problem.Kind> UNREACHABLE =
      Set.of(Problem.Kind.STORAGE_AWAY, Problem.Kind.PROXY_AWAY, Problem.Kind.ARCHIVE_AWAY);

  /** Keeps the plan far below Temporal's limit for a payload. */
  private static final int REMAINING_MAX = 100;

  private static final int REASON_BYTES_MAX = 300;

  private GroupRecoveryChoice() {}

  public static GroupRecoveryPlan plan(List<Problem> problems) {
    SortedMap<String, String> unreachable = new TreeMap<>();
    SortedMap<String, String> stalled = new TreeMap<>();
    SortedMap<String, String> volumes = new TreeMap<>();
    SortedMap<String, String> losses = new TreeMap<>();
    Set<String> sources = new TreeSet<>();
    for (Problem problem : problems) {
      String reason = Summary.cut(String.join("; ", problem.evidence()), REASON_BYTES_MAX);
      if (UNREACHABLE.contains(problem.kind())) unreachable.put(problem.about(), reason);
      if (isStalledTransfer(problem)) stalled.put(problem.about(), reason);
      if (!problem.isOfCopy()) continue;
      volumes.putIfAbsent(problem.about(), reason);
      if (!problem.remedy().loses().isEmpty())
        losses.merge(problem.about(), problem.remedy().loses(), "%s; %s"::formatted);
      for (ReplicateWorkflow.Input copy : replications(problem))
        if (copy.archive() != null) sources.add(copy.archive());
    }
    return new GroupRecoveryPlan(
        unreachable,
        stalled,
        problems.stream().flatMap(problem -> diskRepair(problem).stream()).toList(),
        List.copyOf(sources),
        volumes,
        losses,
        problems.stream()
            .filter(problem -> diskRepair(problem).isEmpty())
            .limit(REMAINING_MAX)
            .map(GroupRecoveryChoice::describe)
            .toList());
  }

  /** One line for a finding that was not repaired. */
  public static String describe(Problem problem) {
    return problem.about() + ": " + problem.line();
  }

  /** Whether retrying a failed transfer is all that the problem needs. */
  public static boolean isStalledTransfer(Problem problem) {
    List<Step> steps = problem.remedy().steps();
    return !steps.isEmpty() && steps.stream().allMatch(Step.Kick.class::isInstance);
  }

  /** The replications that the problem's remedy would start. */
  public static List<ReplicateWorkflow.Input> replications(Problem problem) {
    List<ReplicateWorkflow.Input> copies = new ArrayList<>();
    for (Step step : problem.remedy().steps())
      if (step instanceof Step.Run(ReplicateWorkflow.Input copy)) copies.add(copy);
    return copies;
  }

  /** Empty unless the problem is about a pool, and all steps of its remedy are safe. */
  public static Optional<DiskRepair> diskRepair(Problem problem) {
    if (!problem.kind().isOfPool() || problem.isOfCopy() || problem.remedy().steps().isEmpty())
      return Optional.empty();
    List<ChangeDiskWorkflow.Input> disks = new ArrayList<>();
    List<HealWorkflow.Input> heals = new ArrayList<>();
    boolean isRebuilding = false;
    for (Step step : problem.remedy().steps())
      switch (step) {
        case Step.Disk disk when disk.verb() == Step.Disk.Verb.ADD ->
            disks.add(
                new ChangeDiskWorkflow.Input(
                    disk.archive(), PoolWork.Change.ADD, disk.path(), false, false));
        case Step.StartRepair _ -> isRebuilding = true;
        case Step.Run(HealWorkflow.Input heal) -> heals.add(heal);
        default -> {
          return Optional.empty();
        }
      }
    return Optional.of(
        new DiskRepair(
            problem.id(),
            problem.on().server().orElseThrow(),
            problem.evidence().getFirst(),
            disks,
            isRebuilding,
            heals));
  }
}
