package io.backstay.client.run;

import io.backstay.model.BackstayException;
import java.io.IOException;

/** Waits for the runs started by a multi-step call, and may show their progress. */
public interface RunAwaiter {

  /** Same as {@link RunHandle#await()}. */
  <R> CompletedRun<R> follow(RunHandle<R> run)
      throws BackstayException, IOException, InterruptedException;
}
