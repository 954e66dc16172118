package io.backstay.activity;

import io.backstay.seam.Time;
import io.micrometer.core.instrument.MeterRegistry;
import io.temporal.activity.ActivityExecutionContext;
import java.time.Duration;
import java.time.Instant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports when an operation stalls and when it resumes. Reports go to the log, to the metric {@code
 * backstay.operation.stalls} and to the workflow's details (rule K4). There is no deadline, so the
 * operation is not stopped.
 */
public final class StallAlarms {
  static final Duration STALLED_AFTER = Duration.ofMinutes(15);

  private static final Logger LOG = LoggerFactory.getLogger(StallAlarms.class);

  private final MeterRegistry metrics;
  private final Time time;

  public StallAlarms(MeterRegistry metrics, Time time) {
    this.metrics = metrics;
    this.time = time;
  }

  static boolean isStalled(Instant lastProgress, Instant now) {
    return lastProgress.isBefore(now.minus(STALLED_AFTER));
  }

  void tell(
      ActivityExecutionContext context,
      OperationActivities.Order order,
      OperationProgress progress) {
    String text = progress.alarmed() ? text(order, progress) : "";
    if (progress.alarmed()) {
      LOG.warn("{}: {}", order.operation(), text);
      metrics
          .counter(
              "backstay.operation.stalls",
              "volume",
              order.volume(),
              "operation",
              order.work().kind().word(),
              "server",
              order.server())
          .increment();
    } else {
      LOG.info("{} is making progress again", order.operation());
    }
    Signals.send(context, time, "alarm", text);
  }

  private static String text(OperationActivities.Order order, OperationProgress progress) {
    return "%s of %s on %s has made no progress since %s (%d of %d bytes done)%s"
        .formatted(
            order.work().kind().word(),
            order.volume(),
            order.server(),
            progress.lastProgress(),
            progress.bytesDone(),
            progress.bytesTotal(),
            progress.waiting() == null ? "" : "; it is waiting for " + progress.waiting());
  }
}
