package io.backstay.volume;

import io.backstay.model.OperationKind;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collection;

/**
 * The role-specific part of {@link Operations}: decides whether work may start, and performs it.
 *
 * @param <M> the role's metadata
 */
public interface OperationRole<M extends VolumeMetadata<M>> {
  /**
   * Stops older transfers that would block the work. Called without any lock, after the work has
   * passed the fence and before {@link #admit}.
   */
  default void prepare(Command.Start start)
      throws RefusedException, IOException, InterruptedException {}

  /**
   * Selects the task that performs the work. This method lists all of a role's operations.
   *
   * @throws RefusedException {@code unsupported} for work of another role
   */
  Task.Assigned<M, ?> assign(Work work) throws RefusedException;

  static RefusedException notHere(String role, Work work) {
    return new RefusedException(
        RefusalCode.UNSUPPORTED, "%s does not support %s".formatted(role, work.kind().word()));
  }

  /**
   * Checks that the work may start, consulting the role's state table first.
   *
   * @param running operations that are running on the volume
   * @return the metadata to commit together with the ledger entry
   */
  M admit(M before, Command.Start start, Collection<OperationKind> running)
      throws RefusedException, IOException;

  /**
   * Makes one attempt at the work, on a dedicated thread. After an IOException or a retryable
   * refusal, the next attempt starts after a delay and resumes from the durable progress.
   */
  default Conclusion<M> attempt(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    return assign(operation.entry().work()).attempt(operation);
  }

  /** The metadata to commit when an operation ends without a result. */
  default M givenUp(M before, LedgerEntry entry) {
    try {
      return assign(entry.work()).givenUp(before, entry);
    } catch (RefusedException e) {
      return before; // the work never started
    }
  }

  /** The metadata to commit when the operation is parked. */
  default M parked(M before, LedgerEntry entry) {
    return before;
  }

  /**
   * The result, and the metadata change that is committed with it.
   *
   * @param cleanup runs after the commit to delete obsolete files; after a crash, those files are
   *     deleted at the next startup
   */
  record Conclusion<M>(WorkResult result, Effect<M> effect, Runnable cleanup) {
    public Conclusion(WorkResult result, Effect<M> effect) {
      this(result, effect, () -> {});
    }
  }

  /** A change to the metadata. If it fails, the operation is retried. */
  interface Effect<M> {
    M on(M before) throws IOException;
  }
}
