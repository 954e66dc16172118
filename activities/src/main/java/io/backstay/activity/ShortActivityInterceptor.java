package io.backstay.activity;

import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.activity.ActivityInfo;
import io.temporal.common.interceptors.ActivityInboundCallsInterceptor;
import io.temporal.common.interceptors.ActivityInboundCallsInterceptorBase;
import io.temporal.common.interceptors.WorkerInterceptorBase;
import io.temporal.failure.ApplicationFailure;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * Common behaviour of activities that query servers and send no heartbeats.
 *
 * <p><b>A hung server</b> would block such an activity until it times out, and Temporal's timeout
 * error would not name the server. The activity therefore fails slightly earlier, with an error
 * that does.
 *
 * <p><b>Consecutive failed attempts</b> are reported to the run at growing intervals, so that the
 * run's details show which server is unreachable, and since when.
 */
public final class ShortActivityInterceptor extends WorkerInterceptorBase {
  private static final Duration TIMEOUT_MARGIN = Duration.ofSeconds(3);

  /** The first report comes a few seconds after the first failure. */
  private static final int FIRST_REPORTED_ATTEMPT = 4;

  private final Env env;

  public ShortActivityInterceptor(Env env) {
    this.env = env;
  }

  @Override
  public ActivityInboundCallsInterceptor interceptActivity(ActivityInboundCallsInterceptor next) {
    return new InboundInterceptor(next);
  }

  static boolean shouldReportAttempt(int attempt) {
    return attempt >= FIRST_REPORTED_ATTEMPT && Integer.bitCount(attempt) == 1;
  }

  private final class InboundInterceptor extends ActivityInboundCallsInterceptorBase {
    private ActivityExecutionContext context;

    InboundInterceptor(ActivityInboundCallsInterceptor next) {
      super(next);
    }

    @Override
    public void init(ActivityExecutionContext newContext) {
      context = newContext;
      super.init(newContext);
    }

    @Override
    public ActivityOutput execute(ActivityInput input) {
      ActivityInfo info = context.getInfo();
      if (!info.getHeartbeatTimeout().isZero()) return super.execute(input);
      Thread caller = Thread.currentThread();
      WakeSignal done = env.newSignal();
      Duration timeout = info.getStartToCloseTimeout().minus(TIMEOUT_MARGIN);
      Thread watchdog =
          env.startVirtualThread(
              "limit " + info.getActivityType(), () -> interrupt(caller, done, timeout));
      try {
        return super.execute(input);
      } catch (ApplicationFailure e) {
        if (!e.isNonRetryable() && shouldReportAttempt(info.getAttempt())) reportFailure(info, e);
        throw e;
      } finally {
        done.signal();
        join(watchdog);
      }
    }

    private void reportFailure(ActivityInfo info, ApplicationFailure failure) {
      Instant since = Instant.ofEpochMilli(info.getScheduledTimestamp());
      String waiting =
          "since %s: %s"
              .formatted(
                  since.truncatedTo(ChronoUnit.SECONDS),
                  OperationActivitiesImpl.failureReason(failure));
      WorkflowSignalSender.send(
          context, env, "progress", new ProgressUpdate(since, info.getAttempt(), null, waiting));
    }
  }

  private static void interrupt(Thread caller, WakeSignal done, Duration timeout) {
    try {
      if (!done.await(timeout)) caller.interrupt();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Clears any late interrupt, so that it does not disturb the thread's next task. */
  private static void join(Thread watchdog) {
    boolean over = false;
    while (!over) {
      try {
        watchdog.join();
        over = true;
      } catch (InterruptedException e) {
        // The interrupt was meant for the call, which has finished.
      }
    }
    Thread.interrupted();
  }
}
