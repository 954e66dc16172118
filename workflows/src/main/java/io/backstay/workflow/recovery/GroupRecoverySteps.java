package io.backstay.workflow.recovery;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.ChildRunner;
import io.backstay.workflow.core.DetachedRunStarter;
import io.backstay.workflow.core.PollTimer;
import io.backstay.workflow.core.RunControlActivities;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.recovery.PrivilegedRepairActivities.RepairResult;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import io.temporal.activity.ActivityOptions;
import io.temporal.api.enums.v1.TimeoutType;
import io.temporal.common.RetryOptions;
import io.temporal.failure.ActivityFailure;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.CanceledFailure;
import io.temporal.failure.TimeoutFailure;
import io.temporal.workflow.CancellationScope;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Takes the steps of {@link RecoverGroupWorkflowImpl}, and keeps the current diagnosis. For
 * workflow code only.
 */
final class GroupRecoverySteps {
  /** How long to wait for a command to appear, or for the next heartbeat of one that has. */
  private static final Duration OPERATOR_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration POLL_INTERVAL_MIN = Duration.ofMillis(500);

  /** Beyond this, all volumes are examined, because their names would not fit into an input. */
  private static final int NAMES_CHARACTERS_MAX = 60_000;

  private final RunSteps steps;
  private final RecoverGroupWorkflow.Input input;
  private final List<String> completed = new ArrayList<>();
  private final List<String> lost = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private final Set<String> backgroundRuns = new LinkedHashSet<>();
  private Optional<RecoverWorkflow.Result> single = Optional.empty();
  private GroupRecoveryPlan plan;

  GroupRecoverySteps(RunSteps steps, RecoverGroupWorkflow.Input input) {
    this.steps = steps;
    this.input = input;
  }

  GroupRecoveryPlan plan() {
    return plan;
  }

  Duration maxWait() {
    return RecoverWorkflow.Input.maxWaitDuration(input.maxWait());
  }

  /** Empty if the run was not started by a command, or if that command has died. */
  Optional<RepairResult> restartServers() {
    String description = "restarting the servers";
    steps.progressLog().beginStep(description);
    var options =
        ActivityOptions.newBuilder()
            .setTaskQueue(PrivilegedRepairActivities.taskQueue(Workflow.getInfo().getWorkflowId()))
            .setScheduleToStartTimeout(OPERATOR_TIMEOUT)
            .setHeartbeatTimeout(OPERATOR_TIMEOUT)
            .setStartToCloseTimeout(Duration.ofDays(1))
            .setRetryOptions(RetryOptions.newBuilder().setMaximumAttempts(1).build())
            .setSummary(description)
            .build();
    try {
      Optional<RepairResult> repairs =
          Optional.ofNullable(
              Workflow.newActivityStub(PrivilegedRepairActivities.class, options).repairServers());
      repairs.ifPresent(done -> {
        done.commands().forEach(this::record);
        backgroundRuns.addAll(done.diskRuns());
      });
      return repairs;
    } catch (ActivityFailure e) {
      if (CancellationScope.current().isCancelRequested())
        throw new CanceledFailure("cancelled while " + description);
      boolean wasUnclaimed =
          e.getCause() instanceof TimeoutFailure timeout
              && timeout.getTimeoutType() == TimeoutType.TIMEOUT_TYPE_SCHEDULE_TO_START;
      if (wasUnclaimed)
        steps
            .progressLog()
            .recordCompletedStep("no command is attached, so no server was restarted");
      else
        warnings.add(
            "the command was interrupted, so any servers that it restarted are not listed");
      return Optional.empty();
    }
  }

  void diagnose() {
    plan =
        steps.callWithLongTimeout(
            GroupRecoveryActivities.class,
            "diagnose the group",
            group -> group.diagnoseGroup(input));
  }

  /** Returns whether the condition became true in time. */
  boolean diagnoseUntil(Predicate<GroupRecoveryPlan> condition, Duration timeout) {
    PollTimer timer = new PollTimer(POLL_INTERVAL_MIN);
    while (!condition.test(plan)) {
      if (timer.elapsed().compareTo(timeout) >= 0) return false;
      timer.sleep();
      diagnose();
    }
    return true;
  }

  void resumeTransfers() {
    List<String> volumes = plan.stalled().names();
    String description = "retry the transfers of " + Names.formatFirstFew(volumes);
    steps.progressLog().beginStep(description);
    List<String> resumed =
        steps.call(
            GroupRecoveryActivities.class, description, group -> group.resumeTransfers(volumes));
    if (!resumed.isEmpty()) record("retry the transfers of " + Names.formatFirstFew(resumed));
    List<String> others =
        volumes.stream().filter(Predicate.not(Set.copyOf(resumed)::contains)).toList();
    if (!others.isEmpty())
      warnings.add(
          "not every server accepted the request to retry the transfers of "
              + Names.formatFirstFew(others));
  }

  void rebuildPool(String archive) {
    String description = "rebuild the pool of %s at full speed".formatted(archive);
    steps.progressLog().beginStep(description);
    String failure =
        steps.call(GroupRecoveryActivities.class, description, group -> group.rebuildPool(archive));
    if (failure.isEmpty()) {
      record(description + "; to follow it: backstay repair status");
    } else {
      // The pool rebuilds by itself too, and the volumes must not wait for it.
      warnings.add("could not %s: %s; see: backstay repair status".formatted(description, failure));
    }
  }

  /**
   * Starts a run that outlives a failure or cancellation of this one. {@link #finish} awaits it.
   */
  void startInBackground(RunInput<?> run) {
    if (!backgroundRuns.add(run.workflowId())) return;
    DetachedRunStarter.start(run);
    record(run.summary());
  }

  void awaitBucketListings() {
    if (plan.fetchSources().isEmpty()) return;
    String description = "looking for the newest restore points";
    steps.progressLog().beginStep(description);
    steps.runWithHeartbeats(
        GroupRecoveryActivities.class,
        description,
        group -> group.checkBuckets(plan.fetchSources()));
  }

  /** Returns false if it only waited for another run that was recovering the same volumes. */
  boolean recover(List<String> volumes) {
    RunInput<?> child =
        volumes.size() == 1
            ? new RecoverWorkflow.Input(volumes.getFirst(), input.maxWait())
            : batch(volumes);
    Object result;
    try {
      result = ChildRunner.run(steps.progressLog(), child.workflowId(), child, child.resultType());
    } catch (ApplicationFailure e) {
      if (!ApplicationFailures.hasCode(e, ErrorCode.ALREADY_RUNNING)
          || ApplicationFailures.blockingReservation(e).isPresent()) throw e;
      awaitEnd(child.workflowId());
      return false;
    }
    if (result instanceof RecoverWorkflow.Result volume) {
      volume.steps().forEach(this::record);
      lost.addAll(volume.lost());
      warnings.addAll(volume.left());
      single = Optional.of(volume);
    } else if (result instanceof ForEachVolumeWorkflow.Result batch) {
      record("recover " + Names.formatFirstFew(volumes));
      lost.addAll(batch.lost());
      warnings.addAll(batch.warnings());
    }
    return true;
  }

  private ForEachVolumeWorkflow.Input batch(List<String> volumes) {
    String names = String.join(",", volumes);
    return new ForEachVolumeWorkflow.Input(
        names.length() > NAMES_CHARACTERS_MAX ? "*" : names,
        RecoverWorkflow.TYPE,
        input.maxWait() == null ? Map.of() : Map.of("maxWait", input.maxWait()));
  }

  /** Waits for the background runs. One that has failed is listed in the result. */
  Result finish(List<String> recovered) {
    List<String> failed = new ArrayList<>();
    for (String id : backgroundRuns) {
      String failure = awaitEnd(id);
      if (!failure.isEmpty()) failed.add(id + ": " + failure);
    }
    if (!backgroundRuns.isEmpty()) diagnose();
    Optional<RecoverWorkflow.Result> proof = single.filter(_ -> recovered.size() == 1);
    return new Result(
        completed,
        recovered,
        lost,
        proof.map(RecoverWorkflow.Result::gid).orElse(null),
        proof.map(RecoverWorkflow.Result::proven).orElse(null),
        warnings,
        failed,
        plan.remaining());
  }

  private String awaitEnd(String workflowId) {
    String waiting = "waiting for " + workflowId;
    steps.progressLog().beginStep(waiting, workflowId);
    return steps.callWithHeartbeats(
        RunControlActivities.class, waiting, runs -> runs.awaitRun(workflowId));
  }

  private void record(String step) {
    completed.add(step);
    steps.progressLog().recordCompletedStep(step);
  }
}
