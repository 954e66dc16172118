package io.backstay.workflow;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.ForEachPlan.Each;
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
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * One child workflow for each volume, a few at a time. If one fails, the others continue. For
 * workflow code only.
 *
 * @param <R> result of one child
 */
final class ChildRuns<R> {
  /** Number of volumes at a time: each keeps a disk and a network busy. */
  private static final int AT_ONCE = 4;

  private final RunNotes notes;
  private final Class<R> result;
  private final Predicate<R> didSomething;
  private final Map<String, R> results = new HashMap<>();
  private final List<String> done = new ArrayList<>();
  private final List<String> nothingToDo = new ArrayList<>();
  private final Map<String, String> failed = new TreeMap<>();
  private int over;

  ChildRuns(RunNotes notes, Class<R> result, Predicate<R> didSomething) {
    this.notes = notes;
    this.result = result;
    this.didSomething = didSomething;
  }

  List<String> done() {
    return done;
  }

  /** By volume, of those that did not fail. */
  Map<String, R> results() {
    return results;
  }

  /** Volumes for which there was nothing to do. */
  List<String> nothingToDo() {
    return nothingToDo;
  }

  /** The reasons of failures, by volume. */
  Map<String, String> failed() {
    return failed;
  }

  /**
   * Returns when all children have ended. Another call, with some of the same volumes, repeats
   * their runs.
   */
  void run(ForEachPlan plan) {
    over = 0;
    plan.runs().stream().map(Each::volume).forEach(this::forget);
    notes.at("running " + plan.words());
    plan.missing().forEach(name -> failed.put(name, "there is no volume of this name"));
    Deque<Each> left = new ArrayDeque<>(plan.runs());
    List<Promise<Void>> lanes = new ArrayList<>();
    for (int i = 0; i < AT_ONCE; i++) lanes.add(Async.procedure(() -> runAll(plan, left)));
    Promise.allOf(lanes).get();
  }

  private void forget(String volume) {
    results.remove(volume);
    done.remove(volume);
    nothingToDo.remove(volume);
  }

  private void runAll(ForEachPlan plan, Deque<Each> left) {
    while (!left.isEmpty()) {
      Each each = left.poll();
      try {
        String type = each.other() == null ? plan.run() : each.other();
        R its = ChildRun.run(type, each.workflowId(), each.summary(), each.input(), result);
        results.put(each.volume(), its);
        (didSomething.test(its) ? done : nothingToDo).add(each.volume());
      } catch (TemporalFailure e) {
        if (e instanceof CanceledFailure && isCancelled()) throw e;
        settle(each.volume(), e);
      }
      notes.did(each.volume());
      notes.at("running %s; over: %d of %d".formatted(plan.words(), ++over, plan.runs().size()));
    }
  }

  private static boolean isCancelled() {
    return CancellationScope.current().isCancelRequested();
  }

  private void settle(String volume, Throwable cause) {
    // A schedule may still replicate to an archive that has become the primary one.
    boolean isDone =
        RefusalFailure.isOf(cause, RefusalCode.LOG_UNBROKEN)
            || RefusalFailure.isOf(cause, RefusalCode.ALREADY_EXISTS);
    if (isDone) nothingToDo.add(volume);
    else failed.put(volume, reason(cause));
  }

  /** The parts "found" and "next" of a failure. The part "attempted" is known here. */
  static String reason(Throwable cause) {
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
