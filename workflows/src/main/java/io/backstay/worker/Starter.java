package io.backstay.worker;

import io.backstay.model.RefusedException;
import io.backstay.workflow.core.RunInput;
import java.io.IOException;

/** Starts a run that the worker has decided on, without waiting for it. */
interface Starter {
  void run(RunInput<?> input) throws RefusedException, IOException;
}
