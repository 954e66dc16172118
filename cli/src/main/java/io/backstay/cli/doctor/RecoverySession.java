package io.backstay.cli.doctor;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DownloadSizeNotice;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.BucketStatus;
import io.backstay.client.status.BucketStatusClient;
import io.backstay.client.status.Diagnosis;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.host.LocalGroup;
import io.backstay.model.BackstayException;
import io.backstay.planning.GroupRecoveryPlanner;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.recovery.GroupRecoveryPlan;
import io.backstay.workflow.recovery.PrivilegedRepairActivities.RepairResult;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The operator's side of a {@link RecoverGroupWorkflow}: the steps that need root or the operator's
 * key, the confirmations, and the findings that only this host can see.
 */
final class RecoverySession implements AutoCloseable {
  /** Some findings end by themselves, such as a log that filled up while an archive was lost. */
  private static final Duration SETTLE_MAX = Duration.ofSeconds(20);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private final CliContext cliContext;
  private final Optional<String> volume;
  private final boolean acceptsAllLoss;
  private final boolean isDetached;
  private final ServerRestartRunner servers;

  /** The run has a connection of its own, because starting servers closes the shell's. */
  private final LocalGroup group;

  private final List<String> commands = new ArrayList<>();
  private final Map<String, Predicate<RecoverWorkflow.ApprovalRequest>> approvals = new HashMap<>();
  private Diagnosis diagnosis;
  private Set<RemedyStep> pending;
  private boolean hasReplacedProxy;

  RecoverySession(
      CliContext cliContext, Optional<String> volume, boolean acceptsAllLoss, boolean isDetached)
      throws BackstayException, IOException {
    this.cliContext = cliContext;
    this.volume = volume;
    this.acceptsAllLoss = acceptsAllLoss;
    this.isDetached = isDetached;
    this.servers = new ServerRestartRunner(cliContext, acceptsAllLoss);
    this.group = LocalGroup.of(cliContext.layout().directory());
  }

  /**
   * Starts the run, or attaches to it, and takes the operator's steps. Servers are repaired before
   * that only if the run could not start otherwise. Empty if nothing is left for a run.
   */
  Optional<RunHandle<Result>> start(RecoverGroupWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    diagnosis = cliContext.localGroup().diagnose(volume);
    pending = servers.plan(diagnosis);
    if (pending.isEmpty()
        || diagnosis.problems().stream().anyMatch(problem -> problem.kind().blocksWorkflows()))
      repairServers();
    if (pending.isEmpty() && !needsRun()) return Optional.empty();
    RunHandle<Result> run;
    try {
      run = group.client().runs().start(input);
    } catch (BackstayException | IOException e) {
      // A joined host, for example, can restart its own servers, but has no key for Temporal.
      if (pending.isEmpty()) throw e;
      repairServers();
      if (!needsRun()) return Optional.empty();
      run = group.client().runs().start(input);
    }
    group.client().recoveries().runPrivilegedRepair(run, this::takeOperatorSteps);
    return Optional.of(run);
  }

  private boolean needsRun() {
    GroupRecoveryPlan plan = GroupRecoveryPlanner.plan(diagnosis.problems());
    return hasReplacedProxy
        || !plan.volumes().names().isEmpty()
        || !plan.stalled().names().isEmpty()
        || !plan.disks().isEmpty();
  }

  private RepairResult takeOperatorSteps()
      throws BackstayException, IOException, InterruptedException {
    if (!pending.isEmpty()) repairServers();
    awaitBucketChecks();
    confirmLosses();
    List<String> diskRuns = new ArrayList<>();
    for (GroupRecoveryPlan.DiskRepair repair :
        GroupRecoveryPlanner.plan(diagnosis.problems()).disks())
      for (ChangeDiskWorkflow.Input disk : repair.newDisks()) {
        // Adding a disk needs the operator's signature.
        diskRuns.add(group.client().runs().start(disk).key().workflowId());
        commands.add(disk.summary());
      }
    return new RepairResult(commands, hasReplacedProxy, diskRuns);
  }

  private void repairServers() throws BackstayException, IOException, InterruptedException {
    boolean hasSteps = !pending.isEmpty();
    hasReplacedProxy |=
        hasSteps
            && diagnosis.problems().stream()
                .anyMatch(problem -> problem.kind() == Problem.Kind.PROXY_LOST);
    commands.addAll(servers.run(pending));
    pending = Set.of();
    // A replaced archive may have to fetch points, so it needs its buckets before anything else.
    if (cliContext.localGroup().distributeBucketSettings() || hasSteps)
      diagnosis = cliContext.localGroup().diagnose(volume);
  }

  /**
   * The run fetches from the bucket that has the newest point. A new archive knows which one that
   * is only after it has checked them all, so a download cannot be announced earlier.
   */
  private void awaitBucketChecks() throws BackstayException, IOException, InterruptedException {
    List<String> sources = GroupRecoveryPlanner.plan(diagnosis.problems()).fetchSources();
    if (sources.isEmpty()) return;
    BucketStatusClient buckets = group.client().buckets();
    List<BucketStatus> all = buckets.status(Optional.empty()).value();
    if (all.size() < 2 || all.stream().map(BucketStatus::name).noneMatch(sources::contains)) return;
    for (BucketStatus bucket : all) {
      if (bucket.checked().isPresent()) continue;
      cliContext.printProgress("looking for points in " + bucket.name());
      for (String reason : buckets.runDailyCheck(bucket.name(), false).value().getFirst().errors())
        cliContext.printProgress(
            "any newer points in %s cannot be used: %s".formatted(bucket.name(), reason));
    }
    diagnosis = cliContext.localGroup().diagnose(volume);
  }

  /** Asks now about each loss that the run will ask about, so that it need not wait. */
  private void confirmLosses() throws BackstayException, IOException, InterruptedException {
    Set<String> waiting = new TreeSet<>();
    for (Problem problem : diagnosis.problems()) {
      if (!problem.isFixedByVolumeRecovery()) continue;
      String name = problem.subjectName();
      String loses = problem.remedy().loses();
      printDownloadEstimates(problem);
      if (acceptsAllLoss) approvals.put(name, _ -> true);
      if (!problem.remedy().needsApproval() || approvals.containsKey(name)) {
        if (!loses.isEmpty())
          cliContext
              .output()
              .printMessage("%s loses %s".formatted(name, UnitFormat.localizeTimes(loses)));
      } else if (!cliContext.isInteractive() || isDetached) {
        waiting.add(name);
      } else {
        cliContext
            .output()
            .printMessage(UnitFormat.localizeTimes(String.join("; ", problem.evidence())));
        new ConfirmationPrompt(cliContext).confirmDestruction(name, loses);
        approvals.put(name, approvalRequest -> approvalRequest.loses().equals(loses));
      }
    }
    for (String name : waiting)
      cliContext
          .output()
          .printMessage(
              "the recovery will wait for your approval: backstay run approve recover/" + name);
  }

  /** One volume's missing point must not stop the recovery of the others. */
  private void printDownloadEstimates(Problem problem) throws IOException, InterruptedException {
    for (ReplicateWorkflow.Input copy : GroupRecoveryPlanner.replicationsInRemedy(problem)) {
      try {
        new DownloadSizeNotice(cliContext)
            .printEstimate(copy.volume(), copy.archive(), copy.pointSelector());
      } catch (BackstayException e) {
        cliContext.printProgress("%s: %s".formatted(copy.volume(), e.getMessage()));
      }
    }
  }

  boolean hasApprovals() {
    return !approvals.isEmpty();
  }

  AutoCloseable approveOnRequest() throws BackstayException, IOException {
    return group.client().recoveries().autoApprove(approvals);
  }

  Result resultWithoutRun() {
    return Result.ofServerRepairsOnly(commands).withRemainingProblems(untreatedFindings());
  }

  /** The findings that the run does not treat. */
  List<String> untreatedFindings() {
    return otherFindings().stream()
        .filter(problem -> !GroupRecoveryPlanner.isStalledTransfer(problem))
        .map(GroupRecoveryPlanner::describeUnrepaired)
        .toList();
  }

  /** The findings that are about neither the copies of a volume nor a disk repair. */
  private List<Problem> otherFindings() {
    return diagnosis.problems().stream()
        .filter(problem ->
            !problem.isFixedByVolumeRecovery()
                && !isEndedRun(problem)
                && GroupRecoveryPlanner.safePoolRepair(problem).isEmpty())
        .toList();
  }

  /** The worker takes up to a minute to notice that a run was ended. */
  private boolean isEndedRun(Problem problem) {
    return problem.kind() == Problem.Kind.RUN_STUCK
        && problem.remedy().steps().stream().map(RemedyStep::command).allMatch(commands::contains);
  }

  /** Replaces the run's remaining findings with those that this host still sees. */
  Result recheckFindings(Result result)
      throws BackstayException, IOException, InterruptedException {
    Set<String> recovered = Set.copyOf(result.recovered());
    // A run that this command attached to may have ended before it saw the repaired servers.
    List<Problem> left = new ArrayList<>(otherFindings());
    diagnosis.problems().stream()
        .filter(problem ->
            problem.isFixedByVolumeRecovery() && !recovered.contains(problem.subjectName()))
        .forEach(left::add);
    Instant deadline =
        cliContext.env().now().plus(recovered.isEmpty() ? Duration.ZERO : SETTLE_MAX);
    while (!left.isEmpty()) {
      List<Problem> now = cliContext.localGroup().diagnose(volume).problems();
      left.removeIf(problem ->
          now.stream()
              .noneMatch(other ->
                  other.kind() == problem.kind()
                      && other.subjectName().equals(problem.subjectName())));
      if (left.isEmpty() || !cliContext.env().now().isBefore(deadline)) break;
      cliContext.env().sleep(POLL_INTERVAL);
    }
    return result.withRemainingProblems(
        left.stream().map(GroupRecoveryPlanner::describeUnrepaired).toList());
  }

  @Override
  public void close() throws IOException {
    group.close();
  }
}
