package io.backstay.activity;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.RequestingRun;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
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
  private static final int POLL_DIVISOR = 100;

  private static final Duration POLL_INTERVAL_MIN = Duration.ofMillis(50);
  private static final Duration POLL_INTERVAL_MAX = Duration.ofSeconds(1);

  /** Servers usually respond within milliseconds; after this long they count as unresponsive. */
  private static final Duration SILENCE = Duration.ofSeconds(3);

  /** Matches how long an archive keeps the hold of a parked operation. */
  static final Duration HOLD_DURATION = Duration.ofHours(24);

  static final Duration HOLD_RENEWAL_INTERVAL = Duration.ofMinutes(10);

  private final ActivityRpcClient calls;
  private final Env env;
  private final StallReporter stallReporter;
  private final OrphanOperationReaper orphanReaper;

  public OperationActivitiesImpl(
      ActivityRpcClient calls, Env env, StallReporter stallReporter, RunLiveness liveness) {
    this.orphanReaper = new OrphanOperationReaper(liveness);
    this.calls = calls;
    this.env = env;
    this.stallReporter = stallReporter;
  }

  @Override
  public WorkResult execute(OperationRequest request) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    Watcher watcher = new Watcher(request, context);
    try {
      return watcher.awaitResult();
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(
          e,
          "%s is still running on %s; monitoring will resume"
              .formatted(request.operation(), request.server()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  @Override
  public void awaitGrant(String originalRunId) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    long startNanos = env.nanoTime();
    try {
      while (calls.findGrant(originalRunId).isEmpty()) {
        context.heartbeat(null);
        env.sleep(pollDelay(Duration.ofNanos(env.nanoTime() - startNanos)));
      }
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(e, "the wait for approval will resume");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private final class Watcher {
    private final OperationRequest request;
    private final ActivityExecutionContext context;
    private OperationProgress progress;
    private final long startNanos = env.nanoTime();
    private final RequestingRun requester;
    private OptionalLong heldNanos = OptionalLong.empty();
    private boolean attached;

    Watcher(OperationRequest request, ActivityExecutionContext context) {
      this.requester =
          new RequestingRun(
              context.getInfo().getWorkflowId(), context.getInfo().getWorkflowRunId());
      this.request = request;
      this.context = context;
      Instant scheduled = Instant.ofEpochMilli(context.getInfo().getScheduledTimestamp());
      this.progress =
          context
              .getHeartbeatDetails(OperationProgress.class)
              .orElseGet(() -> OperationProgress.initial(request, scheduled));
    }

    WorkResult awaitResult() throws InterruptedException {
      while (true) {
        OperationReport report = poll();
        progress = progress.withReport(report);
        switch (report.state()) {
          case DONE -> {
            updateAlarm(false);
            new InheritedDamageChecker(calls, request.volume()).requireIntact(request.work());
            return report.result().orElseThrow();
          }
          case REFUSED ->
              throw ActivityRpcClient.toFailure(new Reply.Refused(report.error().orElseThrow()));
          case CANCELLED -> throw ApplicationFailures.of(externalCancelError(request));
          case RUNNING, PARKED -> heartbeat();
        }
        env.sleep(pollDelay(Duration.ofNanos(env.nanoTime() - startNanos)));
      }
    }

    /**
     * Polls for progress. Starts or attaches to the operation on the first call, and again whenever
     * the server does not know the operation.
     */
    private OperationReport poll() throws InterruptedException {
      try {
        renewHold();
        if (!attached) orphanReaper.cancelBlockers(request, this::call);
        Reply reply =
            call(
                attached
                    ? new Command.WatchOperation(request.operation(), request.volume())
                    : startCommand());
        if (attached && isUnknown(reply)) reply = call(startCommand());
        if (!(reply instanceof Reply.Operation found))
          throw ActivityRpcClient.unexpectedReply(request, reply);
        attached = found.report().state() != OperationReport.State.PARKED;
        return found.report();
      } catch (ApplicationFailure e) {
        if (e.isNonRetryable()) throw e;
        progress = progress.failing(env.now(), failureReason(e));
        heartbeat(); // The next attempt needs to know when the wait started.
        throw e;
      }
    }

    private Command.StartOperation startCommand() {
      Work work = request.work();
      Work permitted =
          work.isDestructive() ? work.withGrant(calls.findGrant(request.operation())) : work;
      return new Command.StartOperation(
          request.operation(), request.volume(), request.epoch(), permitted, requester);
    }

    /** Sends heartbeats while it waits, so that Temporal does not consider the worker dead. */
    private Reply call(Command command) throws InterruptedException {
      WakeSignal answered = env.newSignal();
      Thread heartbeats =
          env.startVirtualThread("beat " + request.operation(), () -> heartbeatUntil(answered));
      try {
        return calls.callAllowingErrorReply(request.server(), command);
      } finally {
        answered.signal();
        heartbeats.join();
      }
    }

    private void heartbeatUntil(WakeSignal answered) {
      try {
        while (!answered.await(SILENCE)) {
          progress = progress.failing(env.now(), "%s does not answer".formatted(request.server()));
          heartbeat();
        }
      } catch (ActivityCompletionException e) {
        // The watcher thread will see the cancellation at its next heartbeat.
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private static boolean isUnknown(Reply reply) {
      return reply instanceof Reply.Refused refused
          && refused.error().code() == ErrorCode.UNKNOWN_OPERATION;
    }

    private void renewHold() {
      if (request.heldGid().isEmpty()) return;
      long now = env.nanoTime();
      boolean isFresh =
          heldNanos.isPresent() && now - heldNanos.getAsLong() < HOLD_RENEWAL_INTERVAL.toNanos();
      if (isFresh) return;
      takeHold(request);
      heldNanos = OptionalLong.of(now);
    }

    private void heartbeat() {
      updateAlarm(StallReporter.isStalled(progress.lastProgress(), env.now()));
      progress = reportProgress(context, env, progress);
      context.heartbeat(progress);
    }

    private void updateAlarm(boolean stalled) {
      if (stalled == progress.alarmed()) return;
      progress = progress.withAlarm(stalled);
      stallReporter.report(context, request, progress);
    }
  }

  /** Sends the progress to the run if an update is due, and records what was sent. */
  static OperationProgress reportProgress(
      ActivityExecutionContext context, Env env, OperationProgress progress) {
    Instant now = env.now();
    ProgressThrottle last = progress.throttle();
    if (last == null) return progress.withThrottle(ProgressThrottle.initial(now));
    String error = progress.waitReason();
    if (!last.isDue(now, progress.bytesDone(), error)) return progress;
    ProgressThrottle notified = last.afterUpdate(now, progress.bytesDone(), error);
    Instant scheduled = Instant.ofEpochMilli(context.getInfo().getScheduledTimestamp());
    WorkflowSignalSender.send(
        context,
        env,
        "progress",
        new ProgressUpdate(scheduled, notified.times(), progress.formatProgress(now), error));
    return progress.withThrottle(notified);
  }

  /** Extracts the one-sentence reason. The rest of the refusal is shown elsewhere. */
  static String failureReason(ApplicationFailure failure) {
    return ApplicationFailures.extractErrorInfo(failure)
        .map(ErrorInfo::message)
        .orElseGet(failure::getOriginalMessage);
  }

  private static ErrorInfo externalCancelError(OperationRequest request) {
    return ErrorInfo.of(ErrorCode.CANCELLED, "the operation was cancelled on its server")
        .attempted("%s of %s".formatted(request.work().kind().externalName(), request.volume()))
        .found("%s at %s is cancelled".formatted(request.operation(), request.server()))
        .next("start a new run, which will reuse the data already copied");
  }

  /**
   * The delay before the next poll. It starts short, to detect quick completions promptly, and then
   * grows, so that long operations need few polls.
   */
  static Duration pollDelay(Duration taken) {
    Duration part = taken.dividedBy(POLL_DIVISOR);
    if (part.compareTo(POLL_INTERVAL_MIN) < 0) return POLL_INTERVAL_MIN;
    return part.compareTo(POLL_INTERVAL_MAX) > 0 ? POLL_INTERVAL_MAX : part;
  }

  @Override
  public void cancel(OperationRequest request) {
    long startNanos = env.nanoTime();
    Reply reply = requestCancel(request);
    while (reply instanceof Reply.Operation found && found.report().isRunning()) {
      sleep(pollDelay(Duration.ofNanos(env.nanoTime() - startNanos)));
      reply =
          calls.callAllowingErrorReply(
              request.server(), new Command.WatchOperation(request.operation(), request.volume()));
    }
    boolean over =
        reply instanceof Reply.Operation
            || (reply instanceof Reply.Refused refused && isGone(refused.error().code()));
    if (!over) throw ActivityRpcClient.unexpectedReply(request, reply);
  }

  private Reply requestCancel(OperationRequest request) {
    try {
      return calls.callAllowingErrorReply(
          request.server(), new Command.CancelOperation(request.operation(), request.volume()));
    } catch (ApplicationFailure unreachable) {
      deferCancel(request);
      throw unreachable;
    }
  }

  /**
   * Records the cancellation in the catalog, which the server checks before resuming the operation.
   * If the catalog update also fails, the activity is retried.
   */
  private void deferCancel(OperationRequest request) {
    String run = Activity.getExecutionContext().getInfo().getWorkflowRunId();
    boolean timedOut = Thread.interrupted(); // set if a hung server caused a timeout
    try {
      calls.callIfReachable(
          ServerRpc.CATALOG, new Command.QueueCancel(request.operation(), run), Reply.Done.class);
    } finally {
      if (timedOut) Thread.currentThread().interrupt();
    }
  }

  /** The operation never started, or was ended by a newer epoch: there is nothing to stop. */
  private static boolean isGone(ErrorCode code) {
    return code == ErrorCode.UNKNOWN_OPERATION
        || code == ErrorCode.UNKNOWN_VOLUME
        || code.retryAdvice() == ErrorCode.RetryAdvice.FENCED;
  }

  private void sleep(Duration duration) {
    try {
      env.sleep(duration);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  @Override
  public void takeHold(OperationRequest request) {
    calls.call(
        request.server(),
        new Command.TakeHold(
            request.operation(), request.volume(), request.heldGid().orElseThrow(), HOLD_DURATION),
        Reply.Done.class);
  }

  @Override
  public void releaseHold(OperationRequest request) {
    calls.call(
        request.server(),
        new Command.ReleaseHold(request.operation(), request.volume()),
        Reply.Done.class);
  }
}
