package io.backstay.workflow.batch;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.policy.BatchRunId;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.ForEachPlan.ChildSpec;
import io.backstay.policy.PerServerRunLimiter;
import io.backstay.policy.PerServerRunLimiter.RunGroup;
import io.backstay.workflow.core.ChildRunBatch;
import io.backstay.workflow.core.ChildRunner;
import io.backstay.workflow.core.RunControlActivities;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.CanceledFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.Async;
import io.temporal.workflow.CancellationScope;
import io.temporal.workflow.Promise;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts one child workflow per volume, when {@link PerServerRunLimiter} permits it.
 *
 * <p><b>Rounds overlap.</b> A schedule starts a round whenever one is due. The new round takes over
 * the queue of the previous one and puts those volumes first, so that every volume gets its turn
 * even if a round takes longer than the interval. The new round skips volumes whose earlier run is
 * still open. The previous round finishes when all its runs have finished.
 *
 * <p><b>The history is bounded.</b> After {@link #STEPS_MAX} steps, a child of the same type
 * continues with the rest of the queue. Temporal's continue-as-new would lose the results of the
 * runs that are still open.
 */
public final class ForEachVolumeWorkflowImpl implements ForEachVolumeWorkflow {
  /** Each child and each poll of the open runs is a step, and adds about ten events. */
  private static final int STEPS_MAX = 250;

  private static final Duration POLL_INTERVAL_MIN = Duration.ofSeconds(3);
  private static final Duration POLL_INTERVAL_MAX = Duration.ofSeconds(30);

  /** Limits the retries for a VM that stops during every backup. */
  private static final int REPEATS_MAX = 3;

  private static final String BEHIND =
      "the virtual machine was stopped or started during the backup, so its disks were"
          + " captured at different times. Next: repeat the backup";

  private final RunSteps steps = new RunSteps(OperationKind.FOR_EACH_VOLUME);

  private final ChildRunBatch<Object> runs =
      new ChildRunBatch<>(steps.progressLog(), Object.class, result -> !foundNoGap(result));
  private final List<Promise<Void>> children = new ArrayList<>();
  private final List<String> skipped = new ArrayList<>();
  private final List<String> lost = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private Input input;
  private BatchRunId id;
  private ForEachPlan plan;
  private PerServerRunLimiter queue;
  private int stepsTaken;
  private int groupsEnded;
  private boolean handedOver;
  private boolean continued;

  @Override
  public Result run(Input given) {
    input = steps.beginRun(given);
    id = new BatchRunId(Workflow.getInfo().getWorkflowId());
    plan =
        steps.runPlanActivity(
            ForEachVolumePlanActivities.class, planner -> planner.planForEachVolume(input));
    if (input.rest() == null) reconcileVms();
    queue =
        new PerServerRunLimiter(
            plan,
            Objects.requireNonNullElse(
                input.concurrency(), PerServerRunLimiter.CONCURRENCY_DEFAULT));
    fillQueue();
    try {
      startAll();
    } finally {
      ChildRunBatch.awaitAll(children);
    }
    for (String volume : new TreeSet<>(runs.results().keySet())) {
      collectReport(volume, LOST_FIELD, lost);
      collectReport(volume, WARNINGS_FIELD, warnings);
    }
    if (input.rest() == null && !runs.failures().isEmpty())
      throw ApplicationFailures.of(partialFailure());
    steps.progressLog().finish();
    return new Result(
        input.run(),
        runs.completedVolumes(),
        runs.unchangedVolumes(),
        skipped,
        runs.failures(),
        lost,
        warnings);
  }

  /**
   * A failed run has no result, so its error must say what the other volumes have lost. The losses
   * come first, because a long error is truncated.
   */
  private ErrorInfo partialFailure() {
    ErrorInfo error = plan.batchError(runs.failures());
    return lost.isEmpty()
        ? error
        : error.found(
            "the recovered volumes have lost: %s; failed: %s"
                .formatted(String.join("; ", lost), error.found()));
  }

  /** Adds a line with the volume's losses or warnings, if its run has reported any. */
  private void collectReport(String volume, String field, List<String> lines) {
    if (runs.results().get(volume) instanceof Map<?, ?> fields
        && fields.get(field) instanceof List<?> entries
        && !entries.isEmpty()) {
      String text = entries.stream().map(String::valueOf).collect(Collectors.joining("; "));
      lines.add(volume + ": " + ChildRunBatch.truncateChildText(text, lines.size()));
    }
  }

  /** Adds and moves the volumes of virtual machines. One that fails does not stop the others. */
  private void reconcileVms() {
    ChildRunBatch<Object> changes =
        new ChildRunBatch<>(steps.progressLog(), Object.class, _ -> true);
    Set<String> tried = new HashSet<>();
    while (true) {
      List<ChildSpec> next =
          plan.changes().stream()
              .filter(childSpec -> !tried.contains(childSpec.volume()))
              .limit(Math.max(0, STEPS_MAX - tried.size()))
              .toList();
      if (next.isEmpty()) break;
      next.forEach(childSpec -> tried.add(childSpec.volume()));
      changes.run(new ForEachPlan(plan.head(), plan.volume(), "changes", next, null));
      plan =
          steps.runPlanActivity(
              ForEachVolumePlanActivities.class, planner -> planner.planForEachVolume(input));
    }
    // Another round may have made the same change in the meantime.
    for (ChildSpec left : plan.changes())
      runs.markVolumeFailed(
          left.volume(), changes.failures().getOrDefault(left.volume(), "the next backup adds it"));
    runs.unchangedVolumes().addAll(plan.detached());
    plan.changes().forEach(left -> runs.unchangedVolumes().remove(left.volume()));
  }

  private void fillQueue() {
    if (input.rest() != null) {
      queue.enqueue(input.rest());
      poll();
      return;
    }
    plan.missing()
        .forEach(name -> runs.markVolumeFailed(name, "there is no volume with this name"));
    if (id.scheduleName().isPresent()) {
      long started = Workflow.getInfo().getRunStartedTimestampMillis();
      var takeover =
          steps.call(
              RunControlActivities.class,
              "take over from the previous round",
              control -> control.takeOverRound(started));
      handedOver |= takeover.superseded();
      queue.enqueue(takeover.first());
      if (!handedOver) poll();
    }
    queue.enqueue(plan.runs().stream().map(ChildSpec::volume).toList());
  }

  /** Returns when the queue is empty, polling the open runs periodically until then. */
  private void startAll() {
    Duration pause = POLL_INTERVAL_MIN;
    Optional<Promise<Void>> timer = Optional.empty();
    while (startNext()) {
      Promise<Void> due = timer.isPresent() ? timer.get() : Workflow.newTimer(pause);
      int ended = groupsEnded;
      Workflow.await(() -> handedOver || groupsEnded > ended || due.isCompleted());
      if (CancellationScope.current().isCancelRequested()) throw new CanceledFailure("cancelled");
      timer = due.isCompleted() ? Optional.empty() : Optional.of(due);
      if (due.isCompleted())
        pause = poll() ? POLL_INTERVAL_MIN : ExponentialBackoff.nextDelay(pause, POLL_INTERVAL_MAX);
    }
  }

  /** Starts all eligible runs. Returns whether any volumes remain in the queue. */
  private boolean startNext() {
    if (handedOver) skipped.addAll(queue.dropAll());
    if (id.scheduleName().isPresent()) skipped.addAll(queue.dropVolumesWithOpenRun());
    if (stepsTaken >= STEPS_MAX && queue.hasQueued())
      children.add(Async.procedure(this::continueWith, queue.dropAll()));
    for (RunGroup group : queue.dequeueReady()) {
      stepsTaken += group.runs().size();
      children.add(Async.procedure(this::runGroup, group));
    }
    showProgress();
    return queue.hasQueued();
  }

  /** Polls which runs are open and which are waiting. Returns true if anything has changed. */
  private boolean poll() {
    stepsTaken++;
    List<String> types =
        Stream.concat(Stream.of(plan.run()), plan.runs().stream().map(ChildSpec::other))
            .filter(Objects::nonNull)
            .distinct()
            .toList();
    return queue.updateOpenRuns(
        steps.call(
            RunControlActivities.class, "find open runs", control -> control.findOpenRuns(types)));
  }

  private void runGroup(RunGroup group) {
    List<ChildSpec> next = group.runs();
    for (int i = 0; i <= REPEATS_MAX && !next.isEmpty(); i++) {
      ChildRunBatch.awaitAll(
          next.stream().map(childSpec -> Async.procedure(this::runOne, childSpec)).toList());
      next = group.laggingBackups(times(group));
    }
    next.forEach(childSpec -> runs.markVolumeFailed(childSpec.volume(), BEHIND));
    queue.onRunGroupEnded(group);
    groupsEnded++;
    showProgress();
  }

  private void runOne(ChildSpec childSpec) {
    runs.runOne(plan, childSpec, input.childInput(childSpec.volume()));
    // Another run for this volume started after the last poll of the open runs.
    if (id.scheduleName().isPresent() && runs.failedAsAlreadyRunning(childSpec.volume())) {
      runs.failures().remove(childSpec.volume());
      skipped.add(childSpec.volume());
    }
  }

  /** Whether this is the result of a hash backup that had nothing to do. */
  private static boolean foundNoGap(Object result) {
    return result instanceof Map<?, ?> fields && Boolean.TRUE.equals(fields.get("noGap"));
  }

  private Map<String, Instant> times(RunGroup group) {
    Map<String, Instant> times = new HashMap<>();
    for (String volume : group.volumes())
      if (runs.results().get(volume) instanceof Map<?, ?> fields
          && fields.get("time") instanceof String time) times.put(volume, Instant.parse(time));
    return times;
  }

  private void continueWith(List<String> rest) {
    Input next = new Input(input.volumes(), input.run(), input.with(), input.concurrency(), rest);
    continued = true;
    showProgress();
    try {
      Result result =
          ChildRunner.run(
              next.workflowType(), id.continuationId(), next.summary(), next, Result.class);
      runs.completedVolumes().addAll(result.done());
      runs.unchangedVolumes().addAll(result.nothingToDo());
      skipped.addAll(result.skipped());
      lost.addAll(result.lost());
      warnings.addAll(result.warnings());
      result.failed().forEach(runs::markVolumeFailed);
    } catch (TemporalFailure e) {
      if (CancellationScope.current().isCancelRequested()) throw e;
      rest.forEach(volume ->
          runs.markVolumeFailed(
              volume, id.continuationId() + ": " + ChildRunBatch.failureReason(e)));
    }
  }

  private void showProgress() {
    String step = "running " + plan.description();
    if (continued) {
      steps.progressLog().beginStep(step, id.continuationId());
      return;
    }
    int all = plan.runs().size() + (input.rest() == null ? plan.detached().size() : 0);
    int before = input.rest() == null ? 0 : all - input.rest().size();
    int over =
        runs.completedVolumes().size() + runs.unchangedVolumes().size() + runs.failures().size();
    steps
        .progressLog()
        .beginStep("%s; over: %d of %d".formatted(step, before + over + skipped.size(), all));
  }

  @Override
  public List<String> queued() {
    return queue == null ? List.of() : queue.queued();
  }

  @Override
  public void handOver() {
    // Anyone can send this signal. Ignore it in an unscheduled run, which has no next round.
    handedOver |= id != null && id.scheduleName().isPresent();
  }
}
