package io.backstay.activity;

import io.backstay.seam.Gate;
import io.backstay.seam.Time;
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
 * Common behaviour of activities that query servers and send no heartbeats (rule K4).
 *
 * <p><b>A hung server</b> would block such an activity until it times out, and Temporal's timeout
 * error would not name the server. The activity therefore fails slightly earlier, with an error
 * that does.
 *
 * <p><b>Consecutive failed attempts</b> are reported to the run at growing intervals, so that the
 * run's details show which server is unreachable, and since when.
 */
public final class ShortActivities extends WorkerInterceptorBase {
  private static final Duration BEFORE_TIMEOUT = Duration.ofSeconds(3);

  /** The first report comes a few seconds after the first failure. */
  private static final int TOLD_FROM_ATTEMPT = 4;

  private final Time time;

  public ShortActivities(Time time) {
    this.time = time;
  }

  @Override
  public ActivityInboundCallsInterceptor interceptActivity(ActivityInboundCallsInterceptor next) {
    return new Call(next);
  }

  static boolean isTold(int attempt) {
    return attempt >= TOLD_FROM_ATTEMPT && Integer.bitCount(attempt) == 1;
  }

  private final class Call extends ActivityInboundCallsInterceptorBase {
    private ActivityExecutionContext context;

    Call(ActivityInboundCallsInterceptor next) {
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
      Gate done = time.gate();
      Duration patience = info.getStartToCloseTimeout().minus(BEFORE_TIMEOUT);
      Thread watching =
          time.fork("limit " + info.getActivityType(), () -> interrupt(caller, done, patience));
      try {
        return super.execute(input);
      } catch (ApplicationFailure e) {
        if (!e.isNonRetryable() && isTold(info.getAttempt())) tell(info, e);
        throw e;
      } finally {
        done.open();
        joined(watching);
      }
    }

    private void tell(ActivityInfo info, ApplicationFailure failure) {
      Instant since = Instant.ofEpochMilli(info.getScheduledTimestamp());
      String waiting =
          "since %s: %s"
              .formatted(
                  since.truncatedTo(ChronoUnit.SECONDS), OperationActivitiesImpl.reason(failure));
      Signals.send(context, time, "news", new StepNews(since, info.getAttempt(), null, waiting));
    }
  }

  private static void interrupt(Thread caller, Gate done, Duration patience) {
    try {
      if (!done.await(patience)) caller.interrupt();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Clears any late interrupt, so that it does not disturb the thread's next task. */
  private static void joined(Thread watching) {
    boolean over = false;
    while (!over) {
      try {
        watching.join();
        over = true;
      } catch (InterruptedException e) {
        // The interrupt was meant for the call, which has finished.
      }
    }
    Thread.interrupted();
  }
}
