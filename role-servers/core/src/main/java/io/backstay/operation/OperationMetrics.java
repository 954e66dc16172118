package io.backstay.operation;

import io.backstay.model.OperationReport;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.wire.Command.ListOperations;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;

/**
 * Metrics of a server's operations. They are read from the ledger and the running operations, so
 * they stay correct across a restart. Use {@code backstay_operation_since_progress_seconds} to
 * alert on a stalled backup.
 */
public final class OperationMetrics {
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(5);

  private final OperationExecutor<?> operations;
  private final Runnable extraRefresh;
  private final Env env;
  private final MultiGauge done;
  private final MultiGauge stalled;

  private OperationMetrics(
      MeterRegistry registry, OperationExecutor<?> operations, Runnable extraRefresh, Env env) {
    this.operations = operations;
    this.extraRefresh = extraRefresh;
    this.env = env;
    this.done =
        MultiGauge.builder("backstay.operation.durable")
            .description("bytes that a running operation has stored durably")
            .baseUnit("bytes")
            .register(registry);
    this.stalled =
        MultiGauge.builder("backstay.operation.since.progress")
            .description("time since a running operation last made progress")
            .baseUnit("seconds")
            .register(registry);
    Gauge.builder("backstay.operations.running", operations, OperationExecutor::countRunning)
        .description("running operations")
        .register(registry);
    Gauge.builder("backstay.operations.blocked", operations, OperationExecutor::countBlocked)
        .description("operations that cannot continue because a disk is full or unreadable")
        .register(registry);
    FunctionCounter.builder("backstay.transfer", operations, OperationExecutor::bytesTransferred)
        .description("data that this process sent or wrote for its operations")
        .baseUnit("bytes")
        .register(registry);
  }

  /** Registers the metrics, and returns the running task that updates them. */
  static PeriodicTask register(
      MeterRegistry registry, OperationExecutor<?> operations, Runnable extraRefresh, Env env) {
    OperationMetrics meters = new OperationMetrics(registry, operations, extraRefresh, env);
    return new PeriodicTask(env, "update the metrics", REFRESH_INTERVAL, meters::refresh)
        .startNow();
  }

  private void refresh() {
    extraRefresh.run();
    Map<Tags, Progress> running =
        progress(operations.listReports(new ListOperations(ListOperations.Filter.RUNNING)));
    done.register(rows(running, Progress::bytesDone), true);
    stalled.register(rows(running, this::secondsSince), true);
  }

  /**
   * The combined progress of operations with the same volume and kind, which have the same metric
   * labels.
   *
   * @param bytesDone the sum over the operations
   * @param last when the longest-stalled operation last made progress
   */
  record Progress(long bytesDone, Instant last) {
    private Progress plus(Progress other) {
      return new Progress(
          bytesDone + other.bytesDone, last.isBefore(other.last) ? last : other.last);
    }
  }

  static Map<Tags, Progress> progress(List<OperationReport> running) {
    return running.stream()
        .collect(
            Collectors.toMap(
                OperationMetrics::tags,
                report -> new Progress(report.bytesDone(), report.lastProgress()),
                Progress::plus));
  }

  private static List<MultiGauge.Row<Progress>> rows(
      Map<Tags, Progress> running, ToDoubleFunction<Progress> value) {
    return running.entrySet().stream()
        .map(entry -> MultiGauge.Row.of(entry.getKey(), entry.getValue(), value))
        .toList();
  }

  private double secondsSince(Progress progress) {
    return Duration.between(progress.last(), env.now()).toMillis() / 1000.0;
  }

  private static Tags tags(OperationReport report) {
    return Tags.of("volume", report.volume(), "kind", report.kind().externalName());
  }
}
