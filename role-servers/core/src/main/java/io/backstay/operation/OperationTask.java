package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import java.io.IOException;

/**
 * One kind of work on a server: decides whether the work may start, and performs it.
 *
 * @param <M> the role's metadata
 */
public interface OperationTask<M extends VolumeMetadata<M>, W extends Work> {
  /**
   * Checks that the work may start. Returns the metadata to commit together with its ledger entry,
   * for example with a hold added or a grant marked as used.
   */
  M admit(M before, Command.StartOperation start, W work) throws BackstayException, IOException;

  /** One attempt at the work; see {@link OperationHandler#attempt}. */
  OperationHandler.Completion<M> attempt(RunningOperation operation, W work)
      throws BackstayException, IOException, InterruptedException;

  /** The metadata to commit when an operation ends without a result. */
  default M metadataAfterAbort(M before, LedgerEntry entry, W work) {
    return before;
  }

  /** A task together with the requested work. */
  record BoundTask<M extends VolumeMetadata<M>, W extends Work>(
      OperationTask<M, ? super W> task, W work) {
    public M admit(M before, Command.StartOperation start) throws BackstayException, IOException {
      return task.admit(before, start, work);
    }

    public OperationHandler.Completion<M> attempt(RunningOperation operation)
        throws BackstayException, IOException, InterruptedException {
      return task.attempt(operation, work);
    }

    public M metadataAfterAbort(M before, LedgerEntry entry) {
      return task.metadataAfterAbort(before, entry, work);
    }
  }
}
