package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.workflow.core.RunInput;
import java.io.IOException;

/** Starts a run that the worker has decided on, without waiting for it. */
interface WorkflowStarter {
  void start(RunInput<?> input) throws BackstayException, IOException;
}
