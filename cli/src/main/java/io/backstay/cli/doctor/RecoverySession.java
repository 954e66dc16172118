package io.backstay.cli.doctor;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.DownloadNote;
import io.backstay.cli.command.Shell;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.BucketClient;
import io.backstay.client.status.BucketStatus;
import io.backstay.client.status.Diagnosis;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Step;
import io.backstay.host.LocalGroup;
import io.backstay.model.RefusedException;
import io.backstay.planning.GroupRecoveryChoice;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.recovery.GroupRecoveryPlan;
import io.backstay.workflow.recovery.OperatorActivities.Repairs;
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

  private final Shell shell;
  private final Optional<String> volume;
  private final boolean acceptsAllLoss;
  private final boolean isDetached;
  private final ServerRepairs servers;

  /** The run has a connection of its own, because starting servers closes the shell's. */
  private final LocalGroup group;

  private final List<String> commands = new ArrayList<>();
  private final Map<String, Predicate<RecoverWorkflow.Question>> approvals = new HashMap<>();
  private Diagnosis found;
  private Set<Step> pending;
  private boolean hasReplacedProxy;

  RecoverySession(Shell shell, Optional<String> volume, boolean acceptsAllLoss, boolean isDetached)
      throws RefusedException, IOException {
    this.shell = shell;
    this.volume = volume;
    this.acceptsAllLoss = acceptsAllLoss;
    this.isDetached = isDetached;
    this.servers = new ServerRepairs(shell, acceptsAllLoss);
    this.group = LocalGroup.at(shell.layout().directory());
  }

  /**
   * Starts the run, or attaches to it, and takes the operator's steps. Servers are repaired before
   * that only if the run could not start otherwise. Empty if nothing is left for a run.
   */
  Optional<RunHandle<Result>> start(RecoverGroupWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    found = shell.localGroup().diagnose(volume);
    pending = servers.plan(found);
    if (pending.isEmpty()
        || found.problems().stream().anyMatch(problem -> problem.kind().blocksWorkflows()))
      repairServers();
    if (pending.isEmpty() && !needsRun()) return Optional.empty();
    RunHandle<Result> run;
    try {
      run = group.client().runs().start(input);
    } catch (RefusedException | IOException e) {
      // A joined host, for example, can restart its own servers, but has no key for Temporal.
      if (pending.isEmpty()) throw e;
      repairServers();
      if (!needsRun()) return Optional.empty();
      run = group.client().runs().start(input);
    }
    group.client().recoveries().attend(run, this::takeOperatorSteps);
    return Optional.of(run);
  }

  private boolean needsRun() {
    GroupRecoveryPlan plan = GroupRecoveryChoice.plan(found.problems());
    return hasReplacedProxy
        || !plan.volumes().names().isEmpty()
        || !plan.stalled().names().isEmpty()
        || !plan.disks().isEmpty();
  }

  private Repairs takeOperatorSteps() throws RefusedException, IOException, InterruptedException {
    if (!pending.isEmpty()) repairServers();
    awaitBucketChecks();
    confirmLosses();
    List<String> diskRuns = new ArrayList<>();
    for (GroupRecoveryPlan.DiskRepair repair : GroupRecoveryChoice.plan(found.problems()).disks())
      for (ChangeDiskWorkflow.Input disk : repair.newDisks()) {
        // Adding a disk needs the operator's signature.
        diskRuns.add(group.client().runs().start(disk).key().workflowId());
        commands.add(disk.summary());
      }
    return new Repairs(commands, hasReplacedProxy, diskRuns);
  }

  private void repairServers() throws RefusedException, IOException, InterruptedException {
    boolean hasSteps = !pending.isEmpty();
    hasReplacedProxy |=
        hasSteps
            && found.problems().stream()
                .anyMatch(problem -> problem.kind() == Problem.Kind.PROXY_LOST);
    commands.addAll(servers.take(pending));
    pending = Set.of();
    // A replaced archive may have to fetch points, so it needs its buckets before anything else.
    if (shell.localGroup().shareBuckets() || hasSteps) found = shell.localGroup().diagnose(volume);
  }

  /**
   * The run fetches from the bucket that has the newest point. A new archive knows which one that
   * is only after it has checked them all, so a download cannot be announced earlier.
   */
  private void awaitBucketChecks() throws RefusedException, IOException, InterruptedException {
    List<String> sources = GroupRecoveryChoice.plan(found.problems()).fetchSources();
    if (sources.isEmpty()) return;
    BucketClient buckets = group.client().buckets();
    List<BucketStatus> all = buckets.status(Optional.empty()).value();
    if (all.size() < 2 || all.stream().map(BucketStatus::name).noneMatch(sources::contains)) return;
    for (BucketStatus bucket : all) {
      if (bucket.checked().isPresent()) continue;
      shell.note("looking for points in " + bucket.name());
      for (String why : buckets.check(bucket.name(), false).value().getFirst().trouble())
        shell.note("any newer points in %s cannot be used: %s".formatted(bucket.name(), why));
    }
    found = shell.localGroup().diagnose(volume);
  }

  /** Asks now about each loss that the run will ask about, so that it need not wait. */
  private void confirmLosses() throws RefusedException, IOException, InterruptedException {
    Set<String> waiting = new TreeSet<>();
    for (Problem problem : found.problems()) {
      if (!problem.isOfCopy()) continue;
      String name = problem.about();
      String loses = problem.remedy().loses();
      noteDownloads(problem);
      if (acceptsAllLoss) approvals.put(name, _ -> true);
      if (!problem.remedy().needsApproval() || approvals.containsKey(name)) {
        if (!loses.isEmpty())
          shell.output().say("%s loses %s".formatted(name, Quantity.times(loses)));
      } else if (!shell.answers() || isDetached) {
        waiting.add(name);
      } else {
        shell.output().say(Quantity.times(String.join("; ", problem.evidence())));
        new Confirmation(shell).ask(name, loses);
        approvals.put(name, question -> question.loses().equals(loses));
      }
    }
    for (String name : waiting)
      shell
          .output()
          .say("the recovery will wait for your approval: backstay run approve recover/" + name);
  }

  /** One volume's missing point must not stop the recovery of the others. */
  private void noteDownloads(Problem problem) throws IOException, InterruptedException {
    for (ReplicateWorkflow.Input copy : GroupRecoveryChoice.replications(problem)) {
      try {
        new DownloadNote(shell).before(copy.volume(), copy.archive(), copy.which());
      } catch (RefusedException e) {
        shell.note("%s: %s".formatted(copy.volume(), e.getMessage()));
      }
    }
  }

  boolean hasApprovals() {
    return !approvals.isEmpty();
  }

  AutoCloseable approveWhenAsked() throws RefusedException, IOException {
    return group.client().recoveries().approveWhenAsked(approvals);
  }

  Result resultWithoutRun() {
    return Result.of(commands).withRemaining(expectedToRemain());
  }

  /** The findings that the run does not treat. */
  List<String> expectedToRemain() {
    return otherFindings().stream()
        .filter(problem -> !GroupRecoveryChoice.isStalledTransfer(problem))
        .map(GroupRecoveryChoice::describe)
        .toList();
  }

  /** The findings that are about neither the copies of a volume nor a disk repair. */
  private List<Problem> otherFindings() {
    return found.problems().stream()
        .filter(problem ->
            !problem.isOfCopy()
                && !isEndedRun(problem)
                && GroupRecoveryChoice.diskRepair(problem).isEmpty())
        .toList();
  }

  /** The worker takes up to a minute to notice that a run was ended. */
  private boolean isEndedRun(Problem problem) {
    return problem.kind() == Problem.Kind.RUN_STUCK
        && problem.remedy().steps().stream().map(Step::command).allMatch(commands::contains);
  }

  /** Replaces the run's remaining findings with those that this host still sees. */
  Result confirmed(Result result) throws RefusedException, IOException, InterruptedException {
    Set<String> recovered = Set.copyOf(result.recovered());
    // A run that this command attached to may have ended before it saw the repaired servers.
    List<Problem> left = new ArrayList<>(otherFindings());
    found.problems().stream()
        .filter(problem -> problem.isOfCopy() && !recovered.contains(problem.about()))
        .forEach(left::add);
    Instant deadline = shell.time().now().plus(recovered.isEmpty() ? Duration.ZERO : SETTLE_MAX);
    while (!left.isEmpty()) {
      List<Problem> now = shell.localGroup().diagnose(volume).problems();
      left.removeIf(problem ->
          now.stream()
              .noneMatch(other ->
                  other.kind() == problem.kind() && other.about().equals(problem.about())));
      if (left.isEmpty() || !shell.time().now().isBefore(deadline)) break;
      shell.time().sleep(POLL_INTERVAL);
    }
    return result.withRemaining(left.stream().map(GroupRecoveryChoice::describe).toList());
  }

  @Override
  public void close() throws IOException {
    group.close();
  }
}
