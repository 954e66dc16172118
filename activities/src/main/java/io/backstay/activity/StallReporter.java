package io.backstay.activity;

import io.backstay.platform.Env;
import io.micrometer.core.instrument.MeterRegistry;
import io.temporal.activity.ActivityExecutionContext;
import java.time.Duration;
import java.time.Instant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports when an operation stalls and when it resumes. Reports go to the log, to the metric {@code
 * backstay.operation.stalls} and to the workflow's details. There is no deadline, so the operation
 * is not stopped.
 */
public final class StallReporter {
  static final Duration STALLED_AFTER = Duration.ofMinutes(15);

  private static final Logger LOG = LoggerFactory.getLogger(StallReporter.class);

  private final MeterRegistry metrics;
  private final Env env;

  public StallReporter(MeterRegistry metrics, Env env) {
    this.metrics = metrics;
    this.env = env;
  }

  static boolean isStalled(Instant lastProgress, Instant now) {
    return lastProgress.isBefore(now.minus(STALLED_AFTER));
  }

  void report(
      ActivityExecutionContext context,
      OperationActivities.OperationRequest request,
      OperationProgress progress) {
    String text = progress.alarmed() ? text(request, progress) : "";
    if (progress.alarmed()) {
      LOG.warn("{}: {}", request.operation(), text);
      metrics
          .counter(
              "backstay.operation.stalls",
              "volume",
              request.volume(),
              "operation",
              request.work().kind().externalName(),
              "server",
              request.server())
          .increment();
    } else {
      LOG.info("{} is making progress again", request.operation());
    }
    WorkflowSignalSender.send(context, env, "alarm", text);
  }

  private static String text(
      OperationActivities.OperationRequest request, OperationProgress progress) {
    return "%s of %s on %s has made no progress since %s (%d of %d bytes done)%s"
        .formatted(
            request.work().kind().externalName(),
            request.volume(),
            request.server(),
            progress.lastProgress(),
            progress.bytesDone(),
            progress.bytesTotal(),
            progress.waiting() == null ? "" : "; it is waiting for " + progress.waiting());
  }
}
