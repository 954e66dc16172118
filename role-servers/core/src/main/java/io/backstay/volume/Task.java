package io.backstay.volume;

import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import java.io.IOException;

/**
 * One kind of work on a server: decides whether the work may start, and performs it.
 *
 * @param <M> the role's metadata
 */
public interface Task<M extends VolumeMetadata<M>, W extends Work> {
  /**
   * Checks that the work may start. Returns the metadata to commit together with its ledger entry,
   * for example with a hold added or a grant marked as used.
   */
  M admit(M before, Command.Start start, W work) throws RefusedException, IOException;

  /** One attempt at the work; see {@link OperationRole#attempt}. */
  OperationRole.Conclusion<M> attempt(RunningOperation operation, W work)
      throws RefusedException, IOException, InterruptedException;

  /** The metadata to commit when an operation ends without a result. */
  default M givenUp(M before, LedgerEntry entry, W work) {
    return before;
  }

  /** A task together with the requested work. */
  record Assigned<M extends VolumeMetadata<M>, W extends Work>(Task<M, ? super W> task, W work) {
    public M admit(M before, Command.Start start) throws RefusedException, IOException {
      return task.admit(before, start, work);
    }

    public OperationRole.Conclusion<M> attempt(RunningOperation operation)
        throws RefusedException, IOException, InterruptedException {
      return task.attempt(operation, work);
    }

    public M givenUp(M before, LedgerEntry entry) {
      return task.givenUp(before, entry, work);
    }
  }
}
