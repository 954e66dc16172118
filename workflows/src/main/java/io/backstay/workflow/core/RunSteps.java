package io.backstay.workflow.core;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.OperationActivities;
import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.activity.ReservationActivities;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.Plan;
import io.temporal.activity.ActivityCancellationType;
import io.temporal.activity.ActivityOptions;
import io.temporal.common.RetryOptions;
import io.temporal.failure.ActivityFailure;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.CanceledFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.CancellationScope;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/**
 * The common steps of all runs: reserve and release, plan, run an operation, and stop it when the
 * run is cancelled. For workflow code only.
 */
public final class RunSteps {
  /** Unlimited retries, at most ten seconds apart. The web UI shows the attempts. */
  private static final RetryOptions RETRY =
      RetryOptions.newBuilder()
          .setInitialInterval(Duration.ofSeconds(1))
          .setMaximumInterval(Duration.ofSeconds(10))
          .setBackoffCoefficient(2)
          .build();

  /**
   * For activities that make a short request. If their worker dies, they are retried after this
   * timeout. A cancelled run waits for activities in progress, so that nothing starts on a server
   * after the server was told to stop.
   */
  private static final ActivityOptions SHORT =
      ActivityOptions.newBuilder()
          .setStartToCloseTimeout(Duration.ofSeconds(15))
          .setRetryOptions(RETRY)
          .setCancellationType(ActivityCancellationType.WAIT_CANCELLATION_COMPLETED)
          .build();

  /**
   * For activities that watch an operation. They need no timeout, but Temporal requires one, so it
   * is set longer than any operation.
   */
  private static final ActivityOptions WATCH =
      ActivityOptions.newBuilder(SHORT)
          .setStartToCloseTimeout(Duration.ofDays(3650))
          .setHeartbeatTimeout(Duration.ofSeconds(10))
          .build();

  /** For activities that ask all servers, some of which may not respond. */
  private static final ActivityOptions SLOW =
      ActivityOptions.newBuilder(SHORT).setStartToCloseTimeout(Duration.ofSeconds(40)).build();

  private final RunProgressLog progressLog;
  private RunInput<?> input;
  private boolean hasPlanned;

  /** Call this while the workflow is constructed, so that it answers queries from the start. */
  public RunSteps(OperationKind kind) {
    this.progressLog = new RunProgressLog(kind);
    Workflow.registerListener(progressLog);
  }

  public RunProgressLog progressLog() {
    return progressLog;
  }

  /** Checks the input, which is null if a run was started in Temporal without one. */
  public <T extends RunInput<?>> T beginRun(T given) {
    if (given == null) {
      throw ApplicationFailures.of(
          ErrorInfo.of(
                  ErrorCode.BAD_INPUT,
                  Workflow.getInfo().getWorkflowType()
                      + " requires a JSON object as input, but none was provided")
              .next("specify at least --input '{\"volume\":\"vol0\"}'"));
    }
    input = given;
    progressLog.begin(given);
    Workflow.upsertMemo(
        Map.of(RunSearchAttributes.MEMO_VOLUME, SummaryTruncator.toSummaryLine(given.volume())));
    return given;
  }

  /**
   * Waits until an operator has permitted this run to destroy data. Runs started by the backstay
   * command get this permission immediately. For other runs, the web UI shows the command to use.
   * The servers check the permission.
   */
  public void awaitGrant() {
    String waiting =
        "waiting for approval: backstay run approve " + Workflow.getInfo().getWorkflowId();
    progressLog.beginStep(waiting);
    try {
      run(() -> stub(OperationActivities.class, WATCH, waiting).awaitGrant(originalRunId()));
    } catch (TemporalFailure e) {
      recordRunEnded(); // Revoke any approval that arrives concurrently.
      throw e;
    }
    progressLog.recordCompletedStep("approved by an operator");
  }

  /** The id of one of this run's operations. It stays the same after a reset. */
  private String operation(String step) {
    return originalRunId() + "/" + step;
  }

  /** The id with which the run first started. It survives a reset, and the loss of Temporal. */
  public String originalRunId() {
    String saved = Workflow.getMemo(OpenRun.MEMO_ORIGINAL_RUN, String.class, String.class);
    return saved != null ? saved : Workflow.getInfo().getOriginalExecutionRunId();
  }

  /** One operation of this run at one server, under the run's reservation. */
  public OperationRequest newOperationRequest(String server, String step, long epoch, Work work) {
    return new OperationRequest(
        server, operation(step), input.volume(), epoch, work, Optional.empty());
  }

  /** One operation of this run at one archive, with a hold instead of a reservation. */
  public OperationRequest newRequestWithHold(String archive, String step, long gid, Work work) {
    return newRequestWithHold(input.volume(), archive, step, gid, work);
  }

  /**
   * Like {@link #newRequestWithHold(String, String, long, Work)}, for a run that reads several
   * volumes.
   */
  public OperationRequest newRequestWithHold(
      String volume, String archive, String step, long gid, Work work) {
    return new OperationRequest(archive, operation(step), volume, 0, work, Optional.of(gid));
  }

  /**
   * Reserves the volume, does the work and releases the volume, even if the work fails. A run that
   * lost its reservation has nothing to release.
   */
  public <R> R withReservation(LongFunction<R> work) {
    return withReservation(input.operationKind(), work);
  }

  /**
   * Like {@link #withReservation(LongFunction)}, but for a different kind of operation than the
   * run's.
   */
  public <R> R withReservation(OperationKind kind, LongFunction<R> work) {
    progressLog.beginStep("reserving " + input.volume());
    // A quarantined copy has no reservations of its own.
    var request =
        new ReservationActivities.ReservationRequest(
            Names.nameBeforeQuarantine(input.volume()),
            kind,
            Workflow.getInfo().getWorkflowId(),
            originalRunId(),
            input.inputHash());
    Reservation held;
    try {
      held = result(() -> reservations("reserve " + input.volume()).reserve(request));
    } catch (TemporalFailure e) {
      if (kind.isDestructive()) recordRunEnded();
      throw e;
    }
    progressLog.recordCompletedStep(
        "reserved %s with epoch %d".formatted(held.volume(), held.epoch()));
    R result;
    try {
      result = work.apply(held.epoch());
    } catch (TemporalFailure e) {
      if (!isSuperseded(e)) release(held);
      throw e;
    }
    release(held);
    return result;
  }

  /**
   * Like {@link #withReservation}, but for a destructive run that needs no reservation. Once the
   * run has finished, it can no longer destroy anything.
   */
  public <R> R withSingleUseGrant(Supplier<R> work) {
    R result;
    try {
      result = work.get();
    } catch (TemporalFailure e) {
      recordRunEnded();
      throw e;
    }
    recordRunEnded();
    return result;
  }

  /**
   * Marks this run as finished in the catalog. The run can then destroy nothing, even if it is
   * resumed from an older copy of Temporal's database. Releasing a reservation also marks the run
   * as finished.
   */
  private void recordRunEnded() {
    String ending = "record that this run has ended";
    progressLog.beginStep(ending);
    runUncancellable(() -> reservations(ending).endRun(originalRunId()));
  }

  private void release(Reservation held) {
    progressLog.beginStep("releasing " + held.volume());
    runUncancellable(
        () -> reservations("release " + held.volume()).release(held.volume(), held.epoch()));
    progressLog.recordCompletedStep("released " + held.volume());
  }

  /** Makes a plan in an activity, displays it, and returns it. */
  public <A, P extends Plan> P runPlanActivity(Class<A> activities, Function<A, P> choice) {
    progressLog.beginStep("planning");
    Optional<P> saved = hasPlanned ? Optional.empty() : savedPlan();
    hasPlanned = true;
    P plan = saved.orElseGet(() -> call(activities, "plan", choice));
    progressLog.recordPlan(plan);
    if (plan.head().searchable()) {
      Workflow.upsertTypedSearchAttributes(
          RunSearchAttributes.VOLUME.valueSet(SummaryTruncator.toSummaryLine(plan.volume())),
          RunSearchAttributes.SERVER.valueSet(plan.server()));
    }
    return plan;
  }

  /** The plan that the run had made before Temporal lost it. */
  @SuppressWarnings("unchecked") // The same step of the same workflow made it.
  private static <P extends Plan> Optional<P> savedPlan() {
    OpenRun.SavedPlan saved =
        Workflow.getMemo(
            RunSearchAttributes.MEMO_PLAN, OpenRun.SavedPlan.class, OpenRun.SavedPlan.class);
    try {
      return saved == null ? Optional.empty() : Optional.of((P) Plan.Persistent.read(saved));
    } catch (BackstayException e) {
      throw ApplicationFailures.of(e.error());
    }
  }

  /**
   * Executes an operation. The server is told to stop only if the run is cancelled: losing a worker
   * or Temporal does not stop the operation. A cancelled run ends here even if the operation has
   * completed, because Temporal discards the result.
   */
  public <T extends WorkResult> T executeOperation(
      OperationRequest request, String description, Class<T> type) {
    progressLog.beginStep(description, request);
    T result = type.cast(watch(request, description));
    progressLog.recordCompletedStep(description);
    if (CancellationScope.current().isCancelRequested()) throw cancelled(description);
    return result;
  }

  private WorkResult watch(OperationRequest request, String description) {
    try {
      return requireResult(stub(OperationActivities.class, WATCH, description).execute(request));
    } catch (ActivityFailure e) {
      if (!endedByCancel(e)) throw unwrap(e);
      stop(request, description);
      throw cancelled(description);
    }
  }

  private void stop(OperationRequest request, String description) {
    progressLog.beginStep("stopping: " + description, request);
    runUncancellable(
        () -> stub(OperationActivities.class, SHORT, "stop: " + description).cancel(request));
  }

  private static CanceledFailure cancelled(String description) {
    return new CanceledFailure("cancelled while " + description);
  }

  /** Holds the order's point during the work. */
  public <R> R withPointHold(OperationRequest request, Supplier<R> work) {
    String point = "point %d of %s".formatted(request.heldGid().orElseThrow(), request.volume());
    progressLog.beginStep("holding " + point);
    callVoidActivity(
        OperationActivities.class, "hold " + point, operations -> operations.takeHold(request));
    progressLog.recordCompletedStep("held " + point);
    R result;
    try {
      result = work.get();
    } catch (TemporalFailure e) {
      releasePoint(request, point);
      throw e;
    }
    releasePoint(request, point);
    return result;
  }

  private void releasePoint(OperationRequest request, String point) {
    progressLog.beginStep("releasing " + point);
    runUncancellable(
        () -> stub(OperationActivities.class, SHORT, "release " + point).releaseHold(request));
  }

  public SignedContent writeVolumeRecord(long epoch, VolumeRecord record) {
    String writing = "write the record of " + record.volume();
    progressLog().beginStep(writing);
    return result(() -> reservations(writing).writeVolumeRecord(epoch, record));
  }

  public void sendVolumeRecord(String server, long epoch, SignedContent record) {
    String step = "record/" + server + "/" + epoch;
    sendVolumeRecord(server, step, epoch, record, "about the new record for " + input.volume());
  }

  /**
   * Like {@link #sendVolumeRecord(String, long, SignedContent)}.
   *
   * @param step unique name among the operations of this run
   * @param what human-readable description, such as "that a1 is the primary archive"
   */
  public void sendVolumeRecord(
      String server, String step, long epoch, SignedContent record, String what) {
    executeOperation(
        newOperationRequest(server, step, epoch, new Work.SetVolume(record)),
        "telling %s %s".formatted(server, what),
        WorkResult.VolumeSet.class);
  }

  /**
   * Like {@link #sendVolumeRecord(String, String, long, SignedContent, String)}, but skips a server
   * that has lost the volume. That server gets the current record when the volume is restored.
   */
  public void sendRecordIfServerHasVolume(
      String server, String step, long epoch, SignedContent record, String what) {
    try {
      sendVolumeRecord(server, step, epoch, record, what);
    } catch (ApplicationFailure e) {
      if (!ApplicationFailures.hasCode(e, ErrorCode.UNKNOWN_VOLUME)) throw e;
      progressLog()
          .recordCompletedStep(
              "%s has lost the volume, and gets its record with the restore".formatted(server));
    }
  }

  /**
   * Calls an activity that makes a short request, and retries it until it returns a result.
   *
   * @param summary labels the activity in Temporal's web UI
   */
  public <A, R> R call(Class<A> activities, String summary, Function<A, R> activity) {
    return result(() -> activity.apply(stub(activities, SHORT, summary)));
  }

  /** Like {@link #call(Class, String, Function)}, for an activity without a result. */
  public <A> void callVoidActivity(Class<A> activities, String summary, Consumer<A> activity) {
    run(() -> activity.accept(stub(activities, SHORT, summary)));
  }

  /** Like {@link #call(Class, String, Function)}, for an activity that may take half a minute. */
  public <A, R> R callWithLongTimeout(
      Class<A> activities, String summary, Function<A, R> activity) {
    return result(() -> activity.apply(stub(activities, SLOW, summary)));
  }

  /** Like {@link #call(Class, String, Function)}, for a long activity that sends heartbeats. */
  public <A, R> R callWithHeartbeats(Class<A> activities, String summary, Function<A, R> activity) {
    return result(() -> activity.apply(stub(activities, WATCH, summary)));
  }

  /** Like {@link #callWithHeartbeats}, for an activity without a result. */
  public <A> void runWithHeartbeats(Class<A> activities, String summary, Consumer<A> activity) {
    run(() -> activity.accept(stub(activities, WATCH, summary)));
  }

  private ReservationActivities reservations(String summary) {
    return stub(ReservationActivities.class, SHORT, summary);
  }

  /** Calls an activity. If the activity is refused, the run fails with the same refusal. */
  private <R> R call(Supplier<R> activity) {
    try {
      return activity.get();
    } catch (ActivityFailure e) {
      throw endedByCancel(e) ? cancelled(progressLog.step()) : unwrap(e);
    }
  }

  private void run(Runnable activity) {
    call(() -> {
      activity.run();
      return null;
    });
  }

  private <R> R result(Supplier<R> activity) {
    return requireResult(call(activity));
  }

  /** Checks the result, because anyone can complete an activity with any value in the web UI. */
  private static <R> R requireResult(R result) {
    if (result != null) return result;
    throw ApplicationFailures.of(
        ErrorInfo.of(ErrorCode.BAD_INPUT, "a step was marked complete in Temporal without a result")
            .next("start the run again"));
  }

  /** Runs work that must complete even if the run was cancelled. */
  public void runUncancellable(Runnable work) {
    Workflow.newDetachedCancellationScope(() -> run(work)).run();
  }

  /** Whether another run has taken over the volume. If so, nothing is rolled back. */
  public static boolean isSuperseded(TemporalFailure failure) {
    return ApplicationFailures.hasCode(failure, ErrorCode.SUPERSEDED);
  }

  private static boolean endedByCancel(ActivityFailure failure) {
    boolean refused =
        failure.getCause() instanceof ApplicationFailure application
            && application.isNonRetryable();
    return !refused && CancellationScope.current().isCancelRequested();
  }

  private static TemporalFailure unwrap(ActivityFailure failure) {
    return failure.getCause() instanceof TemporalFailure cause ? cause : failure;
  }

  private static <T> T stub(Class<T> activities, ActivityOptions options, String summary) {
    return Workflow.newActivityStub(
        activities,
        ActivityOptions.newBuilder(options)
            .setSummary(SummaryTruncator.toSummaryLine(summary))
            .build());
  }
}
