package io.backstay.workflow.core;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.activity.StepNews;
import io.backstay.model.OperationKind;
import io.backstay.policy.Plan;
import io.temporal.workflow.Workflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** A run's progress, shown by the {@code status} query and in the web UI (rule K4). */
public final class RunNotes implements RunHandlers {
  /** Limits the length, because anybody can send a signal. */
  private static final int TEXT_BYTES_MAX = 1000;

  private final OperationKind kind;
  private final List<String> done = new ArrayList<>();
  private String volume = "";
  private String step = "starting";
  private String plan;
  private String procedure;
  private Order order;
  private String child;
  private String alarm;
  private RunStatus.Share share;
  private long stepBegan;
  private Optional<StepNews> news = Optional.empty();

  RunNotes(OperationKind kind) {
    this.kind = kind;
  }

  void begin(RunInput<?> input) {
    volume = input.volume();
  }

  public void at(String next) {
    at(next, (Order) null);
  }

  /** The step is executed by a child run. */
  public void at(String next, String childId) {
    at(next);
    child = childId;
  }

  public void at(String next, Order operation) {
    step = next;
    order = operation;
    child = null;
    alarm = null;
    stepBegan = Workflow.currentTimeMillis();
    news = Optional.empty();
    show();
  }

  /** Makes the following steps a part of one progress for the whole run. */
  public void share(RunStatus.Share next) {
    share = next;
  }

  /** Records a progress update for the current step. Only the latest update is kept. */
  @Override
  public void news(StepNews told) {
    if (told.scheduled().toEpochMilli() < stepBegan) return;
    if (news.isPresent() && news.get().number() > told.number()) return;
    news = Optional.of(told);
    show();
  }

  public void did(String what) {
    done.add(what);
    order = null;
    child = null;
    news = Optional.empty();
    show();
  }

  /** Names the recovery procedure that the following steps belong to. */
  public void procedure(String name, String reason) {
    procedure = "%s, because %s".formatted(name, reason);
    show();
  }

  void planned(Plan chosen) {
    plan = chosen.words();
    done.add("planned");
    show();
  }

  public void over() {
    step = "done";
    order = null;
    news = Optional.empty();
    show();
  }

  String step() {
    return step;
  }

  @Override
  public void alarm(String text) {
    alarm = text.isEmpty() ? null : Summary.cut(text, TEXT_BYTES_MAX);
    show();
  }

  @Override
  public RunStatus status() {
    return new RunStatus(
        kind,
        order == null ? volume : order.volume(),
        step,
        plan,
        order == null ? null : order.server(),
        order == null ? null : order.operation(),
        child,
        alarm,
        news.map(StepNews::waiting).orElse(null),
        share);
  }

  private void show() {
    StringBuilder text = new StringBuilder();
    if (alarm != null) text.append("> **Alarm:** ").append(alarm).append("\n\n");
    if (procedure != null) text.append("**Procedure:** ").append(procedure).append("\n\n");
    text.append("**Now:** ").append(step);
    if (order != null) {
      text.append(" — operation `%s` at `%s`".formatted(order.operation(), order.server()));
    }
    text.append("\n\n");
    news.map(StepNews::waiting)
        .ifPresent(waiting -> text.append("**Waiting** ").append(waiting).append("\n\n"));
    news.map(StepNews::progress)
        .ifPresent(progress -> text.append("**Progress:** ").append(progress).append("\n\n"));
    if (plan != null) text.append("**Plan:** ").append(plan).append("\n\n");
    for (String line : done) text.append("- ").append(line).append('\n');
    Workflow.setCurrentDetails(text.toString());
  }
}
