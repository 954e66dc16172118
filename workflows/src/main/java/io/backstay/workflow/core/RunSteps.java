package io.backstay.workflow.core;

import io.backstay.activity.OperationActivities;
import io.backstay.activity.OperationActivities.Order;
import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ReservationActivities;
import io.backstay.model.Names;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Reservation;
import io.backstay.model.Signed;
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
 * The common steps of all runs: reserve and release (rule K2), plan (rule F1), run an operation,
 * and stop it when the run is cancelled (rule K3). For workflow code only.
 */
public final class RunSteps {
  /** Unlimited retries, at most ten seconds apart. The web UI shows the attempts (rule K4). */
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

  private final RunNotes notes;
  private RunInput<?> input;
  private boolean hasPlanned;

  /** Call this while the workflow is constructed, so that it answers queries from the start. */
  public RunSteps(OperationKind kind) {
    this.notes = new RunNotes(kind);
    Workflow.registerListener(notes);
  }

  public RunNotes notes() {
    return notes;
  }

  /** Checks the input, which is null if a run was started in Temporal without one (rule F3). */
  public <T extends RunInput<?>> T begin(T given) {
    if (given == null) {
      throw RefusalFailure.of(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  Workflow.getInfo().getWorkflowType()
                      + " requires a JSON object as input, but none was provided")
              .next("specify at least --input '{\"volume\":\"vol0\"}'"));
    }
    input = given;
    notes.begin(given);
    Workflow.upsertMemo(Map.of(Attributes.MEMO_VOLUME, Summary.of(given.volume())));
    return given;
  }

  /**
   * Waits until an operator has permitted this run to destroy data (rule U3). Runs started by the
   * backstay command get this permission immediately. For other runs, the web UI shows the command
   * to use. The servers check the permission.
   */
  public void awaitGrant() {
    String waiting =
        "waiting for approval: backstay run approve " + Workflow.getInfo().getWorkflowId();
    notes.at(waiting);
    try {
      run(() -> stub(OperationActivities.class, WATCH, waiting).awaitGrant(originalRun()));
    } catch (TemporalFailure e) {
      endForGood(); // Revoke any approval that arrives concurrently.
      throw e;
    }
    notes.did("approved by an operator");
  }

  /** The id of one of this run's operations. It stays the same after a reset (rule K3). */
  private String operation(String step) {
    return originalRun() + "/" + step;
  }

  /** The id with which the run first started. It survives a reset, and the loss of Temporal. */
  public String originalRun() {
    String kept = Workflow.getMemo(OpenRun.MEMO_ORIGINAL_RUN, String.class, String.class);
    return kept != null ? kept : Workflow.getInfo().getOriginalExecutionRunId();
  }

  /** One operation of this run at one server, under the run's reservation. */
  public Order order(String server, String step, long epoch, Work work) {
    return new Order(server, operation(step), input.volume(), epoch, work, Optional.empty());
  }

  /** One operation of this run at one archive, with a hold instead of a reservation (rule X10). */
  public Order orderHolding(String archive, String step, long gid, Work work) {
    return orderHolding(input.volume(), archive, step, gid, work);
  }

  /**
   * Like {@link #orderHolding(String, String, long, Work)}, for a run that reads several volumes.
   */
  public Order orderHolding(String volume, String archive, String step, long gid, Work work) {
    return new Order(archive, operation(step), volume, 0, work, Optional.of(gid));
  }

  /**
   * Reserves the volume, does the work and releases the volume, even if the work fails. A run that
   * lost its reservation has nothing to release (rule K2).
   */
  public <R> R reserved(LongFunction<R> work) {
    return reserved(input.kindOfRun(), work);
  }

  /** Like {@link #reserved(LongFunction)}, but for a different kind of operation than the run's. */
  public <R> R reserved(OperationKind kind, LongFunction<R> work) {
    notes.at("reserving " + input.volume());
    // A quarantined copy has no reservations of its own (rule J4).
    var request =
        new ReservationActivities.Request(
            Names.volumeOf(input.volume()),
            kind,
            Workflow.getInfo().getWorkflowId(),
            originalRun(),
            input.inputHash());
    Reservation held;
    try {
      held = result(() -> reservations("reserve " + input.volume()).reserve(request));
    } catch (TemporalFailure e) {
      if (kind.destroys()) endForGood();
      throw e;
    }
    notes.did("reserved %s with epoch %d".formatted(held.volume(), held.epoch()));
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
   * Like {@link #reserved}, but for a destructive run that needs no reservation. Once the run has
   * finished, it can no longer destroy anything.
   */
  public <R> R once(Supplier<R> work) {
    R result;
    try {
      result = work.get();
    } catch (TemporalFailure e) {
      endForGood();
      throw e;
    }
    endForGood();
    return result;
  }

  /**
   * Marks this run as finished in the catalog. The run can then destroy nothing, even if it is
   * resumed from an older copy of Temporal's database (rule K11). Releasing a reservation also
   * marks the run as finished.
   */
  private void endForGood() {
    String ending = "record that this run has ended";
    notes.at(ending);
    runDetached(() -> reservations(ending).endRun(originalRun()));
  }

  private void release(Reservation held) {
    notes.at("releasing " + held.volume());
    runDetached(
        () -> reservations("release " + held.volume()).release(held.volume(), held.epoch()));
    notes.did("released " + held.volume());
  }

  /** Makes a plan in an activity, displays it, and returns it (rule F1). */
  public <A, P extends Plan> P plan(Class<A> activities, Function<A, P> choice) {
    notes.at("planning");
    Optional<P> kept = hasPlanned ? Optional.empty() : keptPlan();
    hasPlanned = true;
    P plan = kept.orElseGet(() -> call(activities, "plan", choice));
    notes.planned(plan);
    if (plan.head().searchable()) {
      Workflow.upsertTypedSearchAttributes(
          Attributes.VOLUME.valueSet(Summary.of(plan.volume())),
          Attributes.SERVER.valueSet(plan.server()));
    }
    return plan;
  }

  /** The plan that the run had made before Temporal lost it (rule C1). */
  @SuppressWarnings("unchecked") // The same step of the same workflow made it.
  private static <P extends Plan> Optional<P> keptPlan() {
    OpenRun.KeptPlan kept =
        Workflow.getMemo(Attributes.MEMO_PLAN, OpenRun.KeptPlan.class, OpenRun.KeptPlan.class);
    try {
      return kept == null ? Optional.empty() : Optional.of((P) Plan.Kept.read(kept));
    } catch (RefusedException e) {
      throw RefusalFailure.of(e.refusal());
    }
  }

  /**
   * Executes an operation. The server is told to stop only if the run is cancelled: losing a worker
   * or Temporal does not stop the operation (rule K3). A cancelled run ends here even if the
   * operation has completed, because Temporal discards the result.
   */
  public <T extends WorkResult> T carryOut(Order order, String doing, Class<T> type) {
    notes.at(doing, order);
    T result = type.cast(watched(order, doing));
    notes.did(doing);
    if (CancellationScope.current().isCancelRequested()) throw cancelled(doing);
    return result;
  }

  private WorkResult watched(Order order, String doing) {
    try {
      return present(stub(OperationActivities.class, WATCH, doing).carryOut(order));
    } catch (ActivityFailure e) {
      if (!endedByCancel(e)) throw unwrapped(e);
      stop(order, doing);
      throw cancelled(doing);
    }
  }

  private void stop(Order order, String doing) {
    notes.at("stopping: " + doing, order);
    runDetached(() -> stub(OperationActivities.class, SHORT, "stop: " + doing).cancel(order));
  }

  private static CanceledFailure cancelled(String doing) {
    return new CanceledFailure("cancelled while " + doing);
  }

  /** Holds the order's point during the work (rule X10). */
  public <R> R holding(Order order, Supplier<R> work) {
    String point = "point %d of %s".formatted(order.heldGid().orElseThrow(), order.volume());
    notes.at("holding " + point);
    send(OperationActivities.class, "hold " + point, operations -> operations.takeHold(order));
    notes.did("held " + point);
    R result;
    try {
      result = work.get();
    } catch (TemporalFailure e) {
      releasePoint(order, point);
      throw e;
    }
    releasePoint(order, point);
    return result;
  }

  private void releasePoint(Order order, String point) {
    notes.at("releasing " + point);
    runDetached(
        () -> stub(OperationActivities.class, SHORT, "release " + point).releaseHold(order));
  }

  public Signed writeRecord(long epoch, ProtectionRecord record) {
    String writing = "write the record of " + record.volume();
    notes().at(writing);
    return result(() -> reservations(writing).writeProtection(epoch, record));
  }

  public void tell(String server, long epoch, Signed record) {
    String step = "record/" + server + "/" + epoch;
    tell(server, step, epoch, record, "about the new record for " + input.volume());
  }

  /**
   * Like {@link #tell(String, long, Signed)}.
   *
   * @param step unique name among the operations of this run
   * @param what human-readable description, such as "that a1 is the primary archive"
   */
  public void tell(String server, String step, long epoch, Signed record, String what) {
    carryOut(
        order(server, step, epoch, new Work.SetVolume(record)),
        "telling %s %s".formatted(server, what),
        WorkResult.VolumeSet.class);
  }

  /**
   * Like {@link #tell(String, String, long, Signed, String)}, but skips a server that has lost the
   * volume. That server gets the current record when the volume is restored.
   */
  public void tellIfKnown(String server, String step, long epoch, Signed record, String what) {
    try {
      tell(server, step, epoch, record, what);
    } catch (ApplicationFailure e) {
      if (!RefusalFailure.isOf(e, RefusalCode.UNKNOWN_VOLUME)) throw e;
      notes().did("%s has lost the volume, and gets its record with the restore".formatted(server));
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
  public <A> void send(Class<A> activities, String summary, Consumer<A> activity) {
    run(() -> activity.accept(stub(activities, SHORT, summary)));
  }

  /** Like {@link #call(Class, String, Function)}, for an activity that may take half a minute. */
  public <A, R> R callSlowly(Class<A> activities, String summary, Function<A, R> activity) {
    return result(() -> activity.apply(stub(activities, SLOW, summary)));
  }

  /** Like {@link #call(Class, String, Function)}, for a long activity that sends heartbeats. */
  public <A, R> R await(Class<A> activities, String summary, Function<A, R> activity) {
    return result(() -> activity.apply(stub(activities, WATCH, summary)));
  }

  /** Like {@link #await}, for an activity without a result. */
  public <A> void awaitCompletion(Class<A> activities, String summary, Consumer<A> activity) {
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
      throw endedByCancel(e) ? cancelled(notes.step()) : unwrapped(e);
    }
  }

  private void run(Runnable activity) {
    call(() -> {
      activity.run();
      return null;
    });
  }

  private <R> R result(Supplier<R> activity) {
    return present(call(activity));
  }

  /** Checks the result, because anyone can complete an activity with any value in the web UI. */
  private static <R> R present(R result) {
    if (result != null) return result;
    throw RefusalFailure.of(
        Refusal.of(RefusalCode.BAD_INPUT, "a step was marked complete in Temporal without a result")
            .next("start the run again"));
  }

  /** Runs work that must complete even if the run was cancelled. */
  public void runDetached(Runnable work) {
    Workflow.newDetachedCancellationScope(() -> run(work)).run();
  }

  /** Whether another run has taken over the volume. If so, nothing is rolled back (rule K2). */
  public static boolean isSuperseded(TemporalFailure failure) {
    return RefusalFailure.isOf(failure, RefusalCode.SUPERSEDED);
  }

  private static boolean endedByCancel(ActivityFailure failure) {
    boolean refused =
        failure.getCause() instanceof ApplicationFailure application
            && application.isNonRetryable();
    return !refused && CancellationScope.current().isCancelRequested();
  }

  private static TemporalFailure unwrapped(ActivityFailure failure) {
    return failure.getCause() instanceof TemporalFailure cause ? cause : failure;
  }

  private static <T> T stub(Class<T> activities, ActivityOptions options, String summary) {
    return Workflow.newActivityStub(
        activities, ActivityOptions.newBuilder(options).setSummary(Summary.of(summary)).build());
  }
}
