package io.backstay.workflow.batch;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.OperationKind;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.ForEachPlan.Each;
import io.backstay.policy.RoundId;
import io.backstay.policy.Turns;
import io.backstay.policy.Turns.Turn;
import io.backstay.seam.Delays;
import io.backstay.workflow.core.ChildRun;
import io.backstay.workflow.core.ChildRuns;
import io.backstay.workflow.core.RoundActivities;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.CanceledFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.Async;
import io.temporal.workflow.CancellationScope;
import io.temporal.workflow.Promise;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts one child workflow per volume, when {@link Turns} permits it (rule G7).
 *
 * <p><b>Rounds overlap.</b> A schedule starts a round whenever one is due. The new round takes over
 * the queue of the previous one and puts those volumes first, so that every volume gets its turn
 * even if a round takes longer than the interval. The new round skips volumes whose earlier run is
 * still open. The previous round finishes when all its runs have finished.
 *
 * <p><b>The history is bounded.</b> After {@link #STEPS_MAX} steps, a child of the same type
 * continues with the rest of the queue (rule G9). Temporal's continue-as-new would lose the results
 * of the runs that are still open.
 */
public final class ForEachVolumeWorkflowImpl implements ForEachVolumeWorkflow {
  /** Each child and each poll of the open runs is a step, and adds about ten events. */
  private static final int STEPS_MAX = 250;

  private static final Duration LOOK_SOONEST = Duration.ofSeconds(3);
  private static final Duration LOOK_LATEST = Duration.ofSeconds(30);

  /** Limits the retries for a VM that stops during every backup. */
  private static final int REPEATS_MAX = 3;

  private static final String BEHIND =
      "the virtual machine was stopped or started during the backup, so its disks were"
          + " captured at different times. Next: repeat the backup";

  private final RunSteps steps = new RunSteps(OperationKind.FOR_EACH_VOLUME);

  private final ChildRuns<Object> runs =
      new ChildRuns<>(steps.notes(), Object.class, result -> !foundNoGap(result));
  private final List<Promise<Void>> children = new ArrayList<>();
  private final List<String> skipped = new ArrayList<>();
  private final List<String> lost = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private Input input;
  private RoundId id;
  private ForEachPlan plan;
  private Turns turns;
  private int stepsTaken;
  private int turnsEnded;
  private boolean handedOver;
  private boolean continued;

  @Override
  public Result run(Input given) {
    input = steps.begin(given);
    id = new RoundId(Workflow.getInfo().getWorkflowId());
    plan = steps.plan(BatchPlanActivities.class, planner -> planner.planForEachVolume(input));
    if (input.rest() == null) followMachines();
    turns = new Turns(plan, Objects.requireNonNullElse(input.atOnce(), Turns.AT_ONCE_DEFAULT));
    fillQueue();
    try {
      startAll();
    } finally {
      ChildRuns.awaitAll(children);
    }
    if (input.rest() == null && !runs.failed().isEmpty())
      throw RefusalFailure.of(plan.refusal(runs.failed()));
    steps.notes().over();
    return new Result(
        input.run(),
        runs.done(),
        runs.nothingToDo(),
        skipped,
        runs.failed(),
        withReports(lost, "lost"),
        withReports(warnings, "left"));
  }

  /** Adds a line for each child whose result has entries in this field of a recovery's result. */
  private List<String> withReports(List<String> ofContinuation, String field) {
    List<String> lines = new ArrayList<>(ofContinuation);
    if (!input.run().equals("Recover")) return lines;
    new TreeMap<>(runs.results())
        .forEach((volume, result) -> {
          if (result instanceof Map<?, ?> fields
              && fields.get(field) instanceof List<?> entries
              && !entries.isEmpty()) {
            String text = entries.stream().map(String::valueOf).collect(Collectors.joining("; "));
            lines.add(volume + ": " + ChildRuns.limited(text, lines.size()));
          }
        });
    return lines;
  }

  /** Adds and moves the volumes of virtual machines. One that fails does not stop the others. */
  private void followMachines() {
    ChildRuns<Object> changes = new ChildRuns<>(steps.notes(), Object.class, _ -> true);
    Set<String> tried = new HashSet<>();
    while (true) {
      List<Each> next =
          plan.changes().stream()
              .filter(each -> !tried.contains(each.volume()))
              .limit(Math.max(0, STEPS_MAX - tried.size()))
              .toList();
      if (next.isEmpty()) break;
      next.forEach(each -> tried.add(each.volume()));
      changes.run(new ForEachPlan(plan.head(), plan.volume(), "changes", next, null));
      plan = steps.plan(BatchPlanActivities.class, planner -> planner.planForEachVolume(input));
    }
    // Another round may have made the same change in the meantime.
    for (Each left : plan.changes())
      runs.fail(
          left.volume(), changes.failed().getOrDefault(left.volume(), "the next backup adds it"));
    runs.nothingToDo().addAll(plan.detached());
    plan.changes().forEach(left -> runs.nothingToDo().remove(left.volume()));
  }

  private void fillQueue() {
    if (input.rest() != null) {
      turns.enqueue(input.rest());
      look();
      return;
    }
    plan.missing().forEach(name -> runs.fail(name, "there is no volume with this name"));
    if (id.schedule().isPresent()) {
      long started = Workflow.getInfo().getRunStartedTimestampMillis();
      var takeover =
          steps.call(
              RoundActivities.class,
              "take over from the previous round",
              all -> all.takeOver(started));
      handedOver |= takeover.superseded();
      turns.enqueue(takeover.first());
      if (!handedOver) look();
    }
    turns.enqueue(plan.runs().stream().map(Each::volume).toList());
  }

  /** Returns when the queue is empty, polling the open runs periodically until then. */
  private void startAll() {
    Duration pause = LOOK_SOONEST;
    Optional<Promise<Void>> timer = Optional.empty();
    while (startNext()) {
      Promise<Void> due = timer.isPresent() ? timer.get() : Workflow.newTimer(pause);
      int ended = turnsEnded;
      Workflow.await(() -> handedOver || turnsEnded > ended || due.isCompleted());
      if (CancellationScope.current().isCancelRequested()) throw new CanceledFailure("cancelled");
      timer = due.isCompleted() ? Optional.empty() : Optional.of(due);
      if (due.isCompleted()) pause = look() ? LOOK_SOONEST : Delays.longer(pause, LOOK_LATEST);
    }
  }

  /** Starts all eligible runs. Returns whether any volumes remain in the queue. */
  private boolean startNext() {
    if (handedOver) skipped.addAll(turns.dropAll());
    if (id.schedule().isPresent()) skipped.addAll(turns.dropBusy());
    if (stepsTaken >= STEPS_MAX && turns.hasQueue())
      children.add(Async.procedure(this::continueWith, turns.dropAll()));
    for (Turn turn : turns.start()) {
      stepsTaken += turn.runs().size();
      children.add(Async.procedure(this::runTurn, turn));
    }
    showProgress();
    return turns.hasQueue();
  }

  /** Polls which runs are open and which are waiting. Returns true if anything has changed. */
  private boolean look() {
    stepsTaken++;
    List<String> types =
        Stream.concat(Stream.of(plan.run()), plan.runs().stream().map(Each::other))
            .filter(Objects::nonNull)
            .distinct()
            .toList();
    return turns.saw(
        steps.call(RoundActivities.class, "find open runs", all -> all.openRuns(types)));
  }

  private void runTurn(Turn turn) {
    List<Each> next = turn.runs();
    for (int i = 0; i <= REPEATS_MAX && !next.isEmpty(); i++) {
      ChildRuns.awaitAll(next.stream().map(each -> Async.procedure(this::runOne, each)).toList());
      next = turn.behind(times(turn));
    }
    next.forEach(each -> runs.fail(each.volume(), BEHIND));
    turns.ended(turn);
    turnsEnded++;
    showProgress();
  }

  private void runOne(Each each) {
    runs.runOne(plan, each, input.fields(each.volume()));
    // Another run for this volume started after the last poll of the open runs.
    if (id.schedule().isPresent() && runs.wasBusy(each.volume())) {
      runs.failed().remove(each.volume());
      skipped.add(each.volume());
    }
  }

  /** Whether this is the result of a hash backup that had nothing to do. */
  private static boolean foundNoGap(Object result) {
    return result instanceof Map<?, ?> fields && Boolean.TRUE.equals(fields.get("noGap"));
  }

  private Map<String, Instant> times(Turn turn) {
    Map<String, Instant> times = new HashMap<>();
    for (String volume : turn.volumes())
      if (runs.results().get(volume) instanceof Map<?, ?> fields
          && fields.get("time") instanceof String time) times.put(volume, Instant.parse(time));
    return times;
  }

  private void continueWith(List<String> rest) {
    Input next = new Input(input.volumes(), input.run(), input.with(), input.atOnce(), rest);
    continued = true;
    showProgress();
    try {
      Result result =
          ChildRun.run(next.workflowType(), id.nextPart(), next.summary(), next, Result.class);
      runs.done().addAll(result.done());
      runs.nothingToDo().addAll(result.nothingToDo());
      skipped.addAll(result.skipped());
      lost.addAll(result.lost());
      warnings.addAll(result.warnings());
      result.failed().forEach(runs::fail);
    } catch (TemporalFailure e) {
      if (CancellationScope.current().isCancelRequested()) throw e;
      rest.forEach(volume -> runs.fail(volume, id.nextPart() + ": " + ChildRuns.reason(e)));
    }
  }

  private void showProgress() {
    String step = "running " + plan.words();
    if (continued) {
      steps.notes().at(step, id.nextPart());
      return;
    }
    int all = plan.runs().size() + (input.rest() == null ? plan.detached().size() : 0);
    int before = input.rest() == null ? 0 : all - input.rest().size();
    int over = runs.done().size() + runs.nothingToDo().size() + runs.failed().size();
    steps.notes().at("%s; over: %d of %d".formatted(step, before + over + skipped.size(), all));
  }

  @Override
  public List<String> queued() {
    return turns == null ? List.of() : turns.queued();
  }

  @Override
  public void handOver() {
    // Anyone can send this signal. Ignore it in an unscheduled run, which has no next round.
    handedOver |= id != null && id.schedule().isPresent();
  }
}
