package io.backstay.workflow.core;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.ForEachPlan.Each;
import io.backstay.policy.Turns;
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
public final class ChildRuns<R> {
  /** With more failures than this, the reasons might not fit into the result. */
  private static final int REASONS_MAX = 100;

  private static final int REASON_BYTES_MAX = 4000;

  private final RunNotes notes;
  private final Class<R> result;
  private final Predicate<R> didSomething;
  private final Map<String, R> results = new HashMap<>();
  private final List<String> done = new ArrayList<>();
  private final List<String> nothingToDo = new ArrayList<>();
  private final Map<String, String> failed = new TreeMap<>();
  private final Set<String> busy = new HashSet<>();
  private int over;

  public ChildRuns(RunNotes notes, Class<R> result, Predicate<R> didSomething) {
    this.notes = notes;
    this.result = result;
    this.didSomething = didSomething;
  }

  public List<String> done() {
    return done;
  }

  /** The results of the children that did not fail, by volume. */
  public Map<String, R> results() {
    return results;
  }

  /** Volumes for which there was nothing to do. */
  public List<String> nothingToDo() {
    return nothingToDo;
  }

  public Map<String, String> failed() {
    return failed;
  }

  /** Whether the volume failed only because a run with the same id was already open. */
  public boolean wasBusy(String volume) {
    return busy.contains(volume);
  }

  public void fail(String volume, String reason) {
    failed.put(volume, limited(reason, failed.size()));
  }

  /** Shortens the text about one child, so that the parent's result fits into a payload. */
  public static String limited(String text, int earlierTexts) {
    return earlierTexts < REASONS_MAX ? Summary.cut(text, REASON_BYTES_MAX) : "see its run";
  }

  /** Runs the children of a plan, a few at a time. Returns when all have finished. */
  public void run(ForEachPlan plan) {
    notes.at("running " + plan.words());
    Deque<Each> left = new ArrayDeque<>(plan.runs());
    List<Promise<Void>> lanes = new ArrayList<>();
    for (int i = 0; i < Turns.AT_ONCE_DEFAULT; i++)
      lanes.add(Async.procedure(() -> runAll(plan, left)));
    awaitAll(lanes);
  }

  private void runAll(ForEachPlan plan, Deque<Each> left) {
    while (!left.isEmpty()) {
      Each each = left.poll();
      runOne(plan, each, each.input());
      notes.at("running %s; over: %d of %d".formatted(plan.words(), ++over, plan.runs().size()));
    }
  }

  /** Returns when the child has finished. Its outcome replaces any earlier one for the volume. */
  public void runOne(ForEachPlan plan, Each each, Map<String, Object> input) {
    String volume = each.volume();
    if (results.remove(volume) != null) done.remove(volume);
    try {
      String type = each.other() == null ? plan.run() : each.other();
      R value = ChildRun.run(type, each.workflowId(), each.summary(), input, result);
      results.put(volume, value);
      (didSomething.test(value) ? done : nothingToDo).add(volume);
    } catch (TemporalFailure e) {
      if (e instanceof CanceledFailure && isCancelled()) throw e;
      settle(volume, e);
    }
    notes.did(volume);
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

  private void settle(String volume, Throwable cause) {
    // Not a failure: a schedule may still replicate to an archive that is now the primary.
    if (RefusalFailure.isOf(cause, RefusalCode.ALREADY_EXISTS)) nothingToDo.add(volume);
    else fail(volume, reason(cause));
    if (RefusalFailure.isOf(cause, RefusalCode.ALREADY_RUNNING)
        && RefusalFailure.holder((ApplicationFailure) cause).isEmpty()) busy.add(volume);
  }

  /** The "found" and "next" parts of a failure. The "attempted" part would be redundant. */
  public static String reason(Throwable cause) {
    if (!(cause instanceof ApplicationFailure refused)) return String.valueOf(cause.getMessage());
    return RefusalFailure.refusal(refused)
        .map(ChildRuns::words)
        .orElse(refused.getOriginalMessage());
  }

  private static String words(Refusal refusal) {
    StringBuilder words = new StringBuilder(refusal.message());
    if (!refusal.found().isEmpty()) words.append(" (").append(refusal.found()).append(')');
    if (!refusal.next().isEmpty()) words.append(". Next: ").append(refusal.next());
    return words.toString();
  }
}
