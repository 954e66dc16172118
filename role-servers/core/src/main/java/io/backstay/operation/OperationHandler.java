package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collection;

/**
 * The role-specific part of {@link OperationExecutor}: decides whether work may start, and performs
 * it.
 *
 * @param <M> the role's metadata
 */
public interface OperationHandler<M extends VolumeMetadata<M>> {
  /**
   * Stops older transfers that would block the work. Called without any lock, after the work has
   * passed the fence and before {@link #admit}.
   */
  default void stopBlockingTransfers(Command.StartOperation start)
      throws BackstayException, IOException, InterruptedException {}

  /**
   * Selects the task that performs the work. This method lists all of a role's operations.
   *
   * @throws BackstayException {@code unsupported} for work of another role
   */
  OperationTask.BoundTask<M, ?> taskFor(Work work) throws BackstayException;

  static BackstayException unsupportedError(String role, Work work) {
    return ErrorCode.UNSUPPORTED.exception(
        "%s does not support %s".formatted(role, work.kind().externalName()));
  }

  /**
   * Checks that the work may start, consulting the role's state table first.
   *
   * @param running operations that are running on the volume
   * @return the metadata to commit together with the ledger entry
   */
  M admit(M before, Command.StartOperation start, Collection<OperationKind> running)
      throws BackstayException, IOException;

  /**
   * Makes one attempt at the work, on a dedicated thread. After an IOException or a retryable
   * refusal, the next attempt starts after a delay and resumes from the durable progress.
   */
  default Completion<M> attempt(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    return taskFor(operation.ledgerEntry().work()).attempt(operation);
  }

  /** The metadata to commit when an operation ends without a result. */
  default M metadataAfterAbort(M before, LedgerEntry entry) {
    try {
      return taskFor(entry.work()).metadataAfterAbort(before, entry);
    } catch (BackstayException e) {
      return before; // the work never started
    }
  }

  /** The metadata to commit when the operation is parked. */
  default M metadataAfterParking(M before, LedgerEntry entry) {
    return before;
  }

  /**
   * The result, and the metadata change that is committed with it.
   *
   * @param cleanup runs after the commit to delete obsolete files; after a crash, those files are
   *     deleted at the next startup
   */
  record Completion<M>(WorkResult result, MetadataUpdate<M> effect, Runnable cleanup) {
    public Completion(WorkResult result, MetadataUpdate<M> metadataUpdate) {
      this(result, metadataUpdate, () -> {});
    }
  }

  /** A change to the metadata. If it fails, the operation is retried. */
  interface MetadataUpdate<M> {
    M apply(M before) throws IOException;
  }
}
