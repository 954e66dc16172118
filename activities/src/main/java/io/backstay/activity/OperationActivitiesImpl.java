package io.backstay.activity;

import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RequestingRun;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import io.temporal.client.ActivityCompletionException;
import io.temporal.failure.ApplicationFailure;
import java.time.Duration;
import java.time.Instant;
import java.util.OptionalLong;

/** Implements {@link OperationActivities} with commands to the servers. */
public final class OperationActivitiesImpl implements OperationActivities {
  /** The interval between progress polls is the elapsed time divided by this number. */
  private static final int POLL_PART = 100;

  private static final Duration POLL_SOONEST = Duration.ofMillis(50);
  private static final Duration POLL_LATEST = Duration.ofSeconds(1);

  /** Servers usually respond within milliseconds; after this long they count as unresponsive. */
  private static final Duration SILENCE = Duration.ofSeconds(3);

  /** Matches how long an archive keeps the hold of a parked operation (rule X10). */
  static final Duration HOLD_FOR = Duration.ofHours(24);

  static final Duration HOLD_RENEWED_EVERY = Duration.ofMinutes(10);

  private final ServerCalls calls;
  private final Time time;
  private final StallAlarms alarms;
  private final Abandoned abandoned;

  public OperationActivitiesImpl(
      ServerCalls calls, Time time, StallAlarms alarms, Holders holders) {
    this.abandoned = new Abandoned(holders);
    this.calls = calls;
    this.time = time;
    this.alarms = alarms;
  }

  @Override
  public WorkResult carryOut(Order order) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    Watcher watcher = new Watcher(order, context);
    try {
      return watcher.untilOver();
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(
          e,
          "%s is still running on %s; monitoring will resume"
              .formatted(order.operation(), order.server()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  @Override
  public void awaitGrant(String originalRunId) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    long begunNanos = time.nanos();
    try {
      while (calls.grant(originalRunId).isEmpty()) {
        context.heartbeat(null);
        time.sleep(pollAfter(Duration.ofNanos(time.nanos() - begunNanos)));
      }
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(e, "the wait for approval will resume");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private final class Watcher {
    private final Order order;
    private final ActivityExecutionContext context;
    private OperationProgress progress;
    private final long begunNanos = time.nanos();
    private final RequestingRun asker;
    private OptionalLong heldNanos = OptionalLong.empty();
    private boolean attached;

    Watcher(Order order, ActivityExecutionContext context) {
      this.asker =
          new RequestingRun(
              context.getInfo().getWorkflowId(), context.getInfo().getWorkflowRunId());
      this.order = order;
      this.context = context;
      Instant scheduled = Instant.ofEpochMilli(context.getInfo().getScheduledTimestamp());
      this.progress =
          context
              .getHeartbeatDetails(OperationProgress.class)
              .orElseGet(() -> OperationProgress.none(order, scheduled));
    }

    WorkResult untilOver() throws InterruptedException {
      while (true) {
        OperationReport report = look();
        progress = progress.seen(report);
        switch (report.state()) {
          case DONE -> {
            raiseOrEndAlarm(false);
            new BaseCheck(calls, order.volume()).require(order.work());
            return report.result().orElseThrow();
          }
          case REFUSED ->
              throw ServerCalls.failure(new Reply.Refused(report.refusal().orElseThrow()));
          case CANCELLED -> throw RefusalFailure.of(cancelledElsewhere(order));
          case RUNNING, PARKED -> beat();
        }
        time.sleep(pollAfter(Duration.ofNanos(time.nanos() - begunNanos)));
      }
    }

    /**
     * Polls for progress. Starts or attaches to the operation on the first call, and again whenever
     * the server does not know the operation.
     */
    private OperationReport look() throws InterruptedException {
      try {
        renewHold();
        if (!attached) abandoned.endBefore(order, this::asked);
        Reply reply =
            asked(attached ? new Command.Watch(order.operation(), order.volume()) : start());
        if (attached && isUnknown(reply)) reply = asked(start());
        if (!(reply instanceof Reply.Operation found)) throw ServerCalls.unexpected(order, reply);
        attached = found.report().state() != OperationReport.State.PARKED;
        return found.report();
      } catch (ApplicationFailure e) {
        if (e.isNonRetryable()) throw e;
        progress = progress.failing(time.now(), reason(e));
        beat(); // The next attempt needs to know when the wait started.
        throw e;
      }
    }

    private Command.Start start() {
      Work work = order.work();
      Work permitted = work.destroys() ? work.with(calls.grant(order.operation())) : work;
      return new Command.Start(order.operation(), order.volume(), order.epoch(), permitted, asker);
    }

    /** Sends heartbeats while it waits, so that Temporal does not consider the worker dead. */
    private Reply asked(Command command) throws InterruptedException {
      Gate answered = time.gate();
      Thread beating = time.fork("beat " + order.operation(), () -> beatUntil(answered));
      try {
        return calls.asked(order.server(), command);
      } finally {
        answered.open();
        beating.join();
      }
    }

    private void beatUntil(Gate answered) {
      try {
        while (!answered.await(SILENCE)) {
          progress = progress.failing(time.now(), "%s does not answer".formatted(order.server()));
          beat();
        }
      } catch (ActivityCompletionException e) {
        // The watcher thread will see the cancellation at its next heartbeat.
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private static boolean isUnknown(Reply reply) {
      return reply instanceof Reply.Refused refused
          && refused.refusal().code() == RefusalCode.UNKNOWN_OPERATION;
    }

    private void renewHold() {
      if (order.heldGid().isEmpty()) return;
      long now = time.nanos();
      boolean isFresh =
          heldNanos.isPresent() && now - heldNanos.getAsLong() < HOLD_RENEWED_EVERY.toNanos();
      if (isFresh) return;
      takeHold(order);
      heldNanos = OptionalLong.of(now);
    }

    private void beat() {
      raiseOrEndAlarm(StallAlarms.isStalled(progress.lastProgress(), time.now()));
      progress = tellRun(context, time, progress);
      context.heartbeat(progress);
    }

    private void raiseOrEndAlarm(boolean stalled) {
      if (stalled == progress.alarmed()) return;
      progress = progress.withAlarm(stalled);
      alarms.tell(context, order, progress);
    }
  }

  /** Sends the progress to the run if an update is due, and records what was sent. */
  static OperationProgress tellRun(
      ActivityExecutionContext context, Time time, OperationProgress progress) {
    Instant now = time.now();
    LastNews last = progress.told();
    if (last == null) return progress.telling(LastNews.nothing(now));
    String trouble = progress.trouble();
    if (!last.isDue(now, progress.bytesDone(), trouble)) return progress;
    LastNews told = last.again(now, progress.bytesDone(), trouble);
    Instant scheduled = Instant.ofEpochMilli(context.getInfo().getScheduledTimestamp());
    Signals.send(
        context, time, "news", new StepNews(scheduled, told.times(), progress.far(now), trouble));
    return progress.telling(told);
  }

  /** Extracts the one-sentence reason. The rest of the refusal is shown elsewhere. */
  static String reason(ApplicationFailure failure) {
    return RefusalFailure.refusal(failure)
        .map(Refusal::message)
        .orElseGet(failure::getOriginalMessage);
  }

  private static Refusal cancelledElsewhere(Order order) {
    return Refusal.of(RefusalCode.CANCELLED, "the operation was cancelled on its server")
        .attempted("%s of %s".formatted(order.work().kind().word(), order.volume()))
        .found("%s at %s is cancelled".formatted(order.operation(), order.server()))
        .next("start a new run, which will reuse the data already copied");
  }

  /**
   * The delay before the next poll. It starts short, to detect quick completions promptly, and then
   * grows, so that long operations need few polls.
   */
  static Duration pollAfter(Duration taken) {
    Duration part = taken.dividedBy(POLL_PART);
    if (part.compareTo(POLL_SOONEST) < 0) return POLL_SOONEST;
    return part.compareTo(POLL_LATEST) > 0 ? POLL_LATEST : part;
  }

  @Override
  public void cancel(Order order) {
    long begunNanos = time.nanos();
    Reply reply = askToCancel(order);
    while (reply instanceof Reply.Operation found && found.report().running()) {
      sleep(pollAfter(Duration.ofNanos(time.nanos() - begunNanos)));
      reply = calls.asked(order.server(), new Command.Watch(order.operation(), order.volume()));
    }
    boolean over =
        reply instanceof Reply.Operation
            || (reply instanceof Reply.Refused refused && isGone(refused.refusal().code()));
    if (!over) throw ServerCalls.unexpected(order, reply);
  }

  private Reply askToCancel(Order order) {
    try {
      return calls.asked(order.server(), new Command.Cancel(order.operation(), order.volume()));
    } catch (ApplicationFailure unreachable) {
      leaveCancel(order);
      throw unreachable;
    }
  }

  /**
   * Records the cancellation in the catalog, which the server checks before resuming the operation
   * (rule G6). If the catalog update also fails, the activity is retried.
   */
  private void leaveCancel(Order order) {
    String run = Activity.getExecutionContext().getInfo().getWorkflowRunId();
    boolean timedOut = Thread.interrupted(); // set if a hung server caused a timeout
    try {
      calls.askIfThere(
          Servers.CATALOG, new Command.LeaveCancel(order.operation(), run), Reply.Done.class);
    } finally {
      if (timedOut) Thread.currentThread().interrupt();
    }
  }

  /** The operation never started, or was ended by a newer epoch: there is nothing to stop. */
  private static boolean isGone(RefusalCode code) {
    return code == RefusalCode.UNKNOWN_OPERATION
        || code == RefusalCode.UNKNOWN_VOLUME
        || code.advice() == RefusalCode.Advice.FENCED;
  }

  private void sleep(Duration duration) {
    try {
      time.sleep(duration);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  @Override
  public void takeHold(Order order) {
    calls.ask(
        order.server(),
        new Command.TakeHold(
            order.operation(), order.volume(), order.heldGid().orElseThrow(), HOLD_FOR),
        Reply.Done.class);
  }

  @Override
  public void releaseHold(Order order) {
    calls.ask(
        order.server(),
        new Command.ReleaseHold(order.operation(), order.volume()),
        Reply.Done.class);
  }
}
