package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Grant;
import io.backstay.model.OperationReport.AttemptFailure;
import io.backstay.model.OperationReport.State;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.platform.DamagedDataException;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.CrashLoopBreaker;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one operation from its ledger entry to completion. Retries with increasing delays while
 * there is no progress, and commits the outcome together with its effect.
 */
final class OperationRetryLoop<M extends VolumeMetadata<M>> {
  private static final Duration RETRY_MIN = Duration.ofMillis(250);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);
  private static final Duration RECORD_INTERVAL = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(OperationRetryLoop.class);

  private final String server;
  private final Env env;
  private final VolumeMetadataStore<M> store;
  private final OperationHandler<M> handler;
  private final DestroyAuthoriser destroyAuthoriser;

  OperationRetryLoop(
      String server,
      Env env,
      VolumeMetadataStore<M> store,
      OperationHandler<M> handler,
      DestroyAuthoriser destroyAuthoriser) {
    this.server = server;
    this.destroyAuthoriser = destroyAuthoriser;
    this.env = env;
    this.store = store;
    this.handler = handler;
  }

  /**
   * Applies a cancellation that arrived while the server was down. If the catalog is down too, the
   * operation keeps running until its run contacts the server.
   */
  void stopIfCancelled(RunningOperation live) {
    try {
      if (destroyAuthoriser.isOperationCancelled(
          live.operationId(), live.ledgerEntry().requester()))
        live.stop(RunningOperation.StopReason.CANCELLED);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Retries until the operation finishes or is stopped.
   *
   * @param ended runs afterwards, before waiting threads are woken
   */
  void runToCompletion(RunningOperation live, Runnable ended) {
    try {
      Duration delay = RETRY_MIN;
      while (true) {
        long before = live.currentEntry().progress().bytesDone();
        try {
          awaitTurn(live);
          attempt(live);
          return;
        } catch (BackstayException e) {
          if (live.stopReason().isPresent()
              || e.error().code().retryAdvice() != ErrorCode.RetryAdvice.RETRY) {
            end(live, e.error());
            return;
          }
          LOG.warn("{}: {} {}", live.operationId(), e.error().message(), e.error().found());
          live.setBlockingFailure(obstacle(live, e.error()));
          live.awaitRetry(reason(live, e.error()), delay);
        } catch (DamagedDataException e) {
          end(live, damagedError(live, e));
          return;
        } catch (IOException | RuntimeException | VirtualMachineError | LinkageError e) {
          if (live.stopReason().isPresent()) {
            end(
                live,
                ErrorInfo.of(
                    ErrorCode.SUPERSEDED, "a run with a higher epoch has taken over the volume"));
            return;
          }
          LOG.warn("{}: {}", live.operationId(), e.toString(), e instanceof IOException ? null : e);
          live.setBlockingFailure(
              e instanceof NoSpaceException
                  ? Optional.of(
                      new AttemptFailure(
                          server,
                          ErrorInfo.of(ErrorCode.NO_SPACE, "no space left on a disk")
                              .found(e.getMessage())
                              .next("free some space; the run then continues automatically")))
                  : Optional.empty());
          live.awaitRetry(e, delay);
        }
        boolean moved = live.currentEntry().progress().bytesDone() > before;
        delay = moved ? RETRY_MIN : ExponentialBackoff.nextDelay(delay, RETRY_MAX);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      ended.run();
      live.markFinished();
      live.crashTracker().finish();
    }
  }

  /** Waits if the server has crashed repeatedly during this operation. */
  private void awaitTurn(RunningOperation live) throws BackstayException, InterruptedException {
    live.throwIfStopped();
    for (Optional<CrashLoopBreaker.RunDelay> wait;
        (wait = live.crashTracker().beginAttemptOrGetDelay()).isPresent(); ) {
      live.awaitRetry(server + " " + wait.get().reason(), wait.get().duration());
      live.throwIfStopped();
      if (live.crashTracker().currentDelay().isEmpty()) live.stopWaiting();
    }
  }

  private void attempt(RunningOperation live)
      throws BackstayException, IOException, InterruptedException {
    try {
      requireMayDestroy(live);
      commitCompletion(live, handler.attempt(live));
    } finally {
      live.crashTracker().endAttempt();
    }
  }

  private Optional<AttemptFailure> obstacle(RunningOperation live, ErrorInfo error) {
    if (error.code() == ErrorCode.SOURCE_UNREADABLE)
      return Optional.of(new AttemptFailure(server, error));
    if (error.code() != ErrorCode.NO_SPACE) return Optional.empty();
    return Optional.of(
        switch (live.ledgerEntry().work()) {
          case Work.Backup backup -> new AttemptFailure(backup.archive(), error);
          case Work.Replicate replicate -> new AttemptFailure(replicate.archive(), error);
          default -> new AttemptFailure(server, error);
        });
  }

  /** The reason to display. Includes the approval command if an operator must approve. */
  private static String reason(RunningOperation live, ErrorInfo error) {
    String run = live.ledgerEntry().requester().workflowId();
    return error.code() == ErrorCode.PATH_NOT_APPROVED && !run.isEmpty()
        ? "%s: backstay run approve %s".formatted(error.message(), run)
        : error.message();
  }

  /** Called before each attempt, because permission may lapse during a restart or a long wait. */
  private void requireMayDestroy(RunningOperation live)
      throws BackstayException, IOException, InterruptedException {
    LedgerEntry entry = live.ledgerEntry();
    if (!entry.work().isDestructive()) return;
    Optional<SignedContent> grant = entry.work().grant();
    Optional<Instant> granted =
        grant.isPresent()
            ? Optional.of(Cbor.read(grant.get().content().toArray(), Grant.class).signedAt())
            : Optional.empty();
    destroyAuthoriser.authorise(
        live.volume(), entry.work().kind(), entry.operation(), entry.epoch(), granted);
    live.throwIfStopped();
  }

  private static ErrorInfo damagedError(RunningOperation live, DamagedDataException found) {
    return ErrorInfo.of(ErrorCode.CORRUPT, "stored data is damaged")
        .attempted(
            "%s of %s".formatted(live.ledgerEntry().work().kind().externalName(), live.volume()))
        .found(found.getMessage())
        .next(
            "run 'backstay repair start %s' to repair the data from another archive"
                .formatted(live.volume()));
  }

  private void commitCompletion(RunningOperation live, OperationHandler.Completion<M> completion)
      throws BackstayException, IOException {
    LedgerEntry done = live.currentEntry().withResult(completion.result(), env.now());
    store.updateOrRefuse(
        live.volume(),
        before -> {
          M after = completion.effect().apply(before);
          return after.withFinishedOperation(done, env.now());
        });
    LOG.info("{} is done: {}", live.operationId(), completion.result());
    completion.cleanup().run();
  }

  /**
   * Retries until the outcome is recorded, because nothing else would finish the operation. If the
   * server stops first, the operation is picked up again after the restart.
   */
  private void end(RunningOperation live, ErrorInfo error) throws InterruptedException {
    for (Duration delay = RETRY_MIN; ; delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX)) {
      try {
        recordEnd(live, error);
        return;
      } catch (IOException e) {
        LOG.warn("{} cannot record its result: {}", live.operationId(), e.toString());
        if (live.isServerStopping()) return;
        live.awaitRetry("cannot record the result: " + e.getMessage(), delay);
      }
    }
  }

  private void recordEnd(RunningOperation live, ErrorInfo error) throws IOException {
    RunningOperation.StopReason reason = live.stopReason().orElse(null);
    LedgerEntry now = live.currentEntry();
    if (reason == RunningOperation.StopReason.SHUTDOWN) {
      saveEntry(live.volume(), now);
    } else if (reason == RunningOperation.StopReason.PARKED) {
      LedgerEntry parked = now.with(State.PARKED, env.now());
      store.update(
          live.volume(),
          before -> {
            M after = handler.metadataAfterParking(before, parked);
            return after.withLedger(after.ledger().withEntry(parked, env.now()));
          });
    } else if (reason == RunningOperation.StopReason.CANCELLED) {
      abort(live.volume(), now.with(State.CANCELLED, env.now()));
    } else {
      abort(live.volume(), now.withError(error, env.now()));
    }
    LOG.info(
        "{} ended: {} {}",
        live.operationId(),
        reason == null ? error.code().externalName() : reason,
        error.message());
  }

  /** Ends the operation without a result, and releases its holds in the same write. */
  void abort(String volume, LedgerEntry ended) throws IOException {
    store.update(
        volume,
        before -> {
          M after = handler.metadataAfterAbort(before, ended);
          return after.withFinishedOperation(ended, env.now());
        });
  }

  void saveEntry(String volume, LedgerEntry entry) throws IOException {
    store.update(volume, before -> before.withLedger(before.ledger().withEntry(entry, env.now())));
  }

  /** Records the byte counts regularly, so that they are roughly correct after a restart. */
  void recordProgress(RunningOperation live) {
    LedgerEntry.Progress recorded = live.ledgerEntry().progress();
    try {
      while (!live.isFinished()) {
        env.sleep(RECORD_INTERVAL);
        LedgerEntry now = live.currentEntry();
        if (now.progress().equals(recorded)) continue;
        try {
          recordIfRunning(live, now);
          recorded = now.progress();
          live.crashTracker().recordProgress(now.progressPosition());
        } catch (IOException e) {
          LOG.warn("{}: cannot record progress: {}", live.operationId(), e.toString());
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void recordIfRunning(RunningOperation live, LedgerEntry now) throws IOException {
    store.update(
        live.volume(),
        before -> {
          boolean open =
              before
                  .ledger()
                  .find(live.operationId())
                  .filter(e -> e.state() == State.RUNNING)
                  .isPresent();
          return open ? before.withLedger(before.ledger().withEntry(now, env.now())) : before;
        });
  }
}
