package io.backstay.planning;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.model.PoolWork;
import io.backstay.workflow.core.SummaryTruncator;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.recovery.GroupRecoveryPlan;
import io.backstay.workflow.recovery.GroupRecoveryPlan.AffectedSet;
import io.backstay.workflow.recovery.GroupRecoveryPlan.DiskRepair;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** Sorts the findings of a diagnosis by the procedure that repairs them. */
public final class GroupRecoveryPlanner {
  private static final Set<Problem.Kind> UNREACHABLE =
      Set.of(
          Problem.Kind.STORAGE_UNREACHABLE,
          Problem.Kind.PROXY_UNREACHABLE,
          Problem.Kind.ARCHIVE_UNREACHABLE);

  /** Keeps the plan far below Temporal's limit for a payload. */
  private static final int REMAINING_MAX = 100;

  private static final int REASON_BYTES_MAX = 300;

  private GroupRecoveryPlanner() {}

  public static GroupRecoveryPlan plan(List<Problem> problems) {
    return new GroupRecoveryPlan(
        affected(problems, problem -> UNREACHABLE.contains(problem.kind())),
        affected(problems, GroupRecoveryPlanner::isStalledTransfer),
        problems.stream().flatMap(problem -> safePoolRepair(problem).stream()).toList(),
        problems.stream()
            .filter(Problem::isFixedByVolumeRecovery)
            .flatMap(problem -> replicationsInRemedy(problem).stream())
            .map(ReplicateWorkflow.Input::archive)
            .filter(Objects::nonNull)
            .distinct()
            .sorted()
            .toList(),
        affected(problems, Problem::isFixedByVolumeRecovery),
        problems.stream()
            .filter(problem -> safePoolRepair(problem).isEmpty())
            .limit(REMAINING_MAX)
            .map(GroupRecoveryPlanner::describeUnrepaired)
            .toList());
  }

  private static AffectedSet affected(List<Problem> problems, Predicate<Problem> filter) {
    List<Problem> matching =
        problems.stream()
            .filter(filter)
            .sorted(Comparator.comparing(Problem::subjectName))
            .toList();
    String example = matching.isEmpty() ? "" : String.join("; ", matching.getFirst().evidence());
    return new AffectedSet(
        matching.stream().map(Problem::subjectName).distinct().toList(),
        SummaryTruncator.truncate(example, REASON_BYTES_MAX));
  }

  /** One line for a finding that was not repaired. */
  public static String describeUnrepaired(Problem problem) {
    return problem.subjectName() + ": " + problem.summary();
  }

  /** Whether retrying a failed transfer is all that the problem needs. */
  public static boolean isStalledTransfer(Problem problem) {
    List<RemedyStep> steps = problem.remedy().steps();
    return !steps.isEmpty() && steps.stream().allMatch(RemedyStep.Kick.class::isInstance);
  }

  /** The replications that the problem's remedy would start. */
  public static List<ReplicateWorkflow.Input> replicationsInRemedy(Problem problem) {
    List<ReplicateWorkflow.Input> copies = new ArrayList<>();
    for (RemedyStep step : problem.remedy().steps())
      if (step instanceof RemedyStep.StartWorkflow(ReplicateWorkflow.Input copy)) copies.add(copy);
    return copies;
  }

  /** Empty unless the problem is about a pool, and all steps of its remedy are safe. */
  public static Optional<DiskRepair> safePoolRepair(Problem problem) {
    if (!problem.kind().isPoolProblem()
        || problem.isFixedByVolumeRecovery()
        || problem.remedy().steps().isEmpty()) return Optional.empty();
    List<ChangeDiskWorkflow.Input> disks = new ArrayList<>();
    List<HealWorkflow.Input> heals = new ArrayList<>();
    boolean isRebuilding = false;
    for (RemedyStep step : problem.remedy().steps())
      switch (step) {
        case RemedyStep.ChangePoolDisk disk
            when disk.verb() == RemedyStep.ChangePoolDisk.Action.ADD ->
            disks.add(
                new ChangeDiskWorkflow.Input(
                    disk.archive(), PoolWork.DiskAction.ADD, disk.path(), false, false));
        case RemedyStep.ExpeditePoolRepair _ -> isRebuilding = true;
        case RemedyStep.StartWorkflow(HealWorkflow.Input heal) -> heals.add(heal);
        default -> {
          return Optional.empty();
        }
      }
    return Optional.of(
        new DiskRepair(
            problem.id(),
            problem.subject().server().orElseThrow(),
            problem.evidence().getFirst(),
            disks,
            isRebuilding,
            heals));
  }
}
