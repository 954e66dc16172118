package io.backstay.workflow.core;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.activity.ProgressUpdate;
import io.backstay.model.OperationKind;
import io.backstay.policy.Plan;
import io.temporal.workflow.Workflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** A run's progress, shown by the {@code status} query and in the web UI. */
public final class RunProgressLog implements RunQueryAndSignals {
  /** Limits the length, because anybody can send a signal. */
  private static final int TEXT_BYTES_MAX = 1000;

  private final OperationKind kind;
  private final List<String> done = new ArrayList<>();
  private String volume = "";
  private String step = "starting";
  private String plan;
  private String procedure;
  private OperationRequest request;
  private String child;
  private String alarm;
  private RunStatus.ProgressSlice share;
  private long stepBegan;
  private Optional<ProgressUpdate> progressUpdate = Optional.empty();

  RunProgressLog(OperationKind kind) {
    this.kind = kind;
  }

  void begin(RunInput<?> input) {
    volume = input.volume();
  }

  public void beginStep(String next) {
    beginStep(next, (OperationRequest) null);
  }

  /** The step is executed by a child run. */
  public void beginStep(String next, String childId) {
    beginStep(next);
    child = childId;
  }

  public void beginStep(String next, OperationRequest operation) {
    step = next;
    request = operation;
    child = null;
    alarm = null;
    stepBegan = Workflow.currentTimeMillis();
    progressUpdate = Optional.empty();
    publish();
  }

  /** Makes the following steps a part of one progress for the whole run. */
  public void setProgressSlice(RunStatus.ProgressSlice next) {
    share = next;
  }

  /** Records a progress update for the current step. Only the latest update is kept. */
  @Override
  public void progressUpdate(ProgressUpdate update) {
    if (update.scheduled().toEpochMilli() < stepBegan) return;
    if (progressUpdate.isPresent() && progressUpdate.get().number() > update.number()) return;
    progressUpdate = Optional.of(update);
    publish();
  }

  public void recordCompletedStep(String what) {
    done.add(what);
    request = null;
    child = null;
    progressUpdate = Optional.empty();
    publish();
  }

  /** Names the recovery procedure that the following steps belong to. */
  public void beginRecoveryProcedure(String name, String reason) {
    procedure = "%s, because %s".formatted(name, reason);
    publish();
  }

  void recordPlan(Plan chosen) {
    plan = chosen.description();
    done.add("planned");
    publish();
  }

  public void finish() {
    step = "done";
    request = null;
    progressUpdate = Optional.empty();
    publish();
  }

  String step() {
    return step;
  }

  @Override
  public void alarm(String text) {
    alarm = text.isEmpty() ? null : SummaryTruncator.truncate(text, TEXT_BYTES_MAX);
    publish();
  }

  @Override
  public RunStatus status() {
    return new RunStatus(
        kind,
        request == null ? volume : request.volume(),
        step,
        plan,
        request == null ? null : request.server(),
        request == null ? null : request.operation(),
        child,
        alarm,
        progressUpdate.map(ProgressUpdate::waiting).orElse(null),
        share);
  }

  private void publish() {
    StringBuilder text = new StringBuilder();
    if (alarm != null) text.append("> **Alarm:** ").append(alarm).append("\n\n");
    if (procedure != null) text.append("**Procedure:** ").append(procedure).append("\n\n");
    text.append("**Now:** ").append(step);
    if (request != null) {
      text.append(" — operation `%s` at `%s`".formatted(request.operation(), request.server()));
    }
    text.append("\n\n");
    progressUpdate
        .map(ProgressUpdate::waiting)
        .ifPresent(waiting -> text.append("**Waiting** ").append(waiting).append("\n\n"));
    progressUpdate
        .map(ProgressUpdate::progress)
        .ifPresent(progress -> text.append("**Progress:** ").append(progress).append("\n\n"));
    if (plan != null) text.append("**Plan:** ").append(plan).append("\n\n");
    for (String line : done) text.append("- ").append(line).append('\n');
    Workflow.setCurrentDetails(text.toString());
  }
}
