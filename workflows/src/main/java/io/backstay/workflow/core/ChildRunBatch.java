package io.backstay.workflow.core;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.ForEachPlan.ChildSpec;
import io.backstay.policy.PerServerRunLimiter;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.CanceledFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.Async;
import io.temporal.workflow.CancellationScope;
import io.temporal.workflow.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Runs one child workflow per volume, a few at a time. If one fails, the others continue. For
 * workflow code only.
 *
 * @param <R> result of one child
 */
public final class ChildRunBatch<R> {
  /** With more failures than this, the reasons might not fit into the result. */
  private static final int REASONS_MAX = 100;

  private static final int REASON_BYTES_MAX = 4000;

  private final RunProgressLog progressLog;
  private final Class<R> result;
  private final Predicate<R> didSomething;
  private final Map<String, R> results = new HashMap<>();
  private final List<String> completedVolumes = new ArrayList<>();
  private final List<String> unchangedVolumes = new ArrayList<>();
  private final Map<String, String> failures = new TreeMap<>();
  private final Set<String> busy = new HashSet<>();
  private int finishedCount;

  public ChildRunBatch(RunProgressLog progressLog, Class<R> result, Predicate<R> didSomething) {
    this.progressLog = progressLog;
    this.result = result;
    this.didSomething = didSomething;
  }

  public List<String> completedVolumes() {
    return completedVolumes;
  }

  /** The results of the children that did not fail, by volume. */
  public Map<String, R> results() {
    return results;
  }

  /** Volumes for which there was nothing to do. */
  public List<String> unchangedVolumes() {
    return unchangedVolumes;
  }

  public Map<String, String> failures() {
    return failures;
  }

  /** Whether the volume failed only because a run with the same id was already open. */
  public boolean failedAsAlreadyRunning(String volume) {
    return busy.contains(volume);
  }

  public void markVolumeFailed(String volume, String reason) {
    failures.put(volume, truncateChildText(reason, failures.size()));
  }

  /** Shortens the text about one child, so that the parent's result fits into a payload. */
  public static String truncateChildText(String text, int earlierTexts) {
    return earlierTexts < REASONS_MAX
        ? SummaryTruncator.truncate(text, REASON_BYTES_MAX)
        : "see its run";
  }

  /** Runs the children of a plan, a few at a time. Returns when all have finished. */
  public void run(ForEachPlan plan) {
    progressLog.beginStep("running " + plan.description());
    Deque<ChildSpec> left = new ArrayDeque<>(plan.runs());
    List<Promise<Void>> runners = new ArrayList<>();
    for (int i = 0; i < PerServerRunLimiter.CONCURRENCY_DEFAULT; i++)
      runners.add(Async.procedure(() -> runAll(plan, left)));
    awaitAll(runners);
  }

  private void runAll(ForEachPlan plan, Deque<ChildSpec> left) {
    while (!left.isEmpty()) {
      ChildSpec childSpec = left.poll();
      runOne(plan, childSpec, childSpec.input());
      progressLog.beginStep(
          "running %s; over: %d of %d"
              .formatted(plan.description(), ++finishedCount, plan.runs().size()));
    }
  }

  /** Returns when the child has finished. Its outcome replaces any earlier one for the volume. */
  public void runOne(ForEachPlan plan, ChildSpec childSpec, Map<String, Object> input) {
    String volume = childSpec.volume();
    if (results.remove(volume) != null) completedVolumes.remove(volume);
    try {
      String type = childSpec.other() == null ? plan.run() : childSpec.other();
      R value = ChildRunner.run(type, childSpec.workflowId(), childSpec.summary(), input, result);
      results.put(volume, value);
      (didSomething.test(value) ? completedVolumes : unchangedVolumes).add(volume);
    } catch (TemporalFailure e) {
      if (e instanceof CanceledFailure && isCancelled()) throw e;
      recordFailure(volume, e);
    }
    progressLog.recordCompletedStep(volume);
  }

  /**
   * Waits for all children, even if one fails. Otherwise a cancelled parent would finish first, and
   * Temporal would terminate children that are still stopping their operations.
   */
  public static void awaitAll(List<Promise<Void>> children) {
    for (Promise<Void> child : children) child.getFailure();
    for (Promise<Void> child : children) child.get();
  }

  private static boolean isCancelled() {
    return CancellationScope.current().isCancelRequested();
  }

  private void recordFailure(String volume, Throwable cause) {
    // Not a failure: a schedule may still replicate to an archive that is now the primary.
    if (ApplicationFailures.hasCode(cause, ErrorCode.ALREADY_EXISTS)) unchangedVolumes.add(volume);
    else markVolumeFailed(volume, failureReason(cause));
    if (ApplicationFailures.hasCode(cause, ErrorCode.ALREADY_RUNNING)
        && ApplicationFailures.blockingReservation((ApplicationFailure) cause).isEmpty())
      busy.add(volume);
  }

  /** The "found" and "next" parts of a failure. The "attempted" part would be redundant. */
  public static String failureReason(Throwable cause) {
    if (!(cause instanceof ApplicationFailure refused)) return String.valueOf(cause.getMessage());
    return ApplicationFailures.extractErrorInfo(refused)
        .map(ChildRunBatch::description)
        .orElse(refused.getOriginalMessage());
  }

  private static String description(ErrorInfo error) {
    StringBuilder words = new StringBuilder(error.message());
    if (!error.found().isEmpty()) words.append(" (").append(error.found()).append(')');
    if (!error.next().isEmpty()) words.append(". Next: ").append(error.next());
    return words.toString();
  }
}
