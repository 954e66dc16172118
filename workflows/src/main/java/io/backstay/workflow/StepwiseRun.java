package io.backstay.workflow;

import io.backstay.activity.StepNews;
import io.backstay.model.OperationKind;

abstract class StepwiseRun implements Run {
  final RunSteps steps;

  StepwiseRun(OperationKind kind) {
    this.steps = new RunSteps(kind);
  }

  @Override
  public final RunStatus status() {
    return steps.notes().status();
  }

  @Override
  public final void alarm(String text) {
    steps.notes().alarm(text);
  }

  @Override
  public final void news(StepNews news) {
    steps.notes().news(news);
  }
}
