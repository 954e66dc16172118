package io.backstay.client.run;

import io.backstay.model.RefusedException;
import java.io.IOException;

/** Waits for the runs started by a multi-step call, and may show their progress. */
public interface Follower {

  /** Same as {@link RunHandle#await()}. */
  <R> Completed<R> follow(RunHandle<R> run)
      throws RefusedException, IOException, InterruptedException;
}
