package io.backstay.volume;

import io.backstay.model.Grant;
import io.backstay.model.OperationReport.Obstacle;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.seam.DamagedDataException;
import io.backstay.seam.Delays;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.Time;
import io.backstay.server.CrashGuard;
import io.backstay.server.DestroyCheck;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one operation from its ledger entry to completion. Retries with increasing delays while
 * there is no progress, and commits the outcome together with its effect (rule K3).
 */
final class RetryLoop<M extends VolumeMetadata<M>> {
  private static final Duration RETRY_MIN = Duration.ofMillis(250);
  private static final Duration RETRY_MAX = Duration.ofSeconds(10);
  private static final Duration RECORD_EVERY = Duration.ofSeconds(1);
  private static final Logger LOG = LoggerFactory.getLogger(RetryLoop.class);

  private final String server;
  private final Time time;
  private final VolumeStore<M> store;
  private final OperationRole<M> role;
  private final DestroyCheck destroying;

  RetryLoop(
      String server,
      Time time,
      VolumeStore<M> store,
      OperationRole<M> role,
      DestroyCheck destroying) {
    this.server = server;
    this.destroying = destroying;
    this.time = time;
    this.store = store;
    this.role = role;
  }

  /**
   * Applies a cancellation that arrived while the server was down. If the catalog is down too, the
   * operation keeps running until its run contacts the server.
   */
  void stopIfCancelled(RunningOperation live) {
    try {
      if (destroying.isCancelled(live.operation(), live.entry().asker()))
        live.stop(RunningOperation.Stop.CANCELLED);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Retries until the operation finishes or is stopped.
   *
   * @param ended runs afterwards, before waiting threads are woken
   */
  void untilOver(RunningOperation live, Runnable ended) {
    try {
      Duration delay = RETRY_MIN;
      while (true) {
        long before = live.current().progress().bytesDone();
        try {
          awaitTurn(live);
          attempt(live);
          return;
        } catch (RefusedException e) {
          if (live.stopped().isPresent()
              || e.refusal().code().advice() != RefusalCode.Advice.RETRY) {
            end(live, e.refusal());
            return;
          }
          LOG.warn("{}: {} {}", live.operation(), e.refusal().message(), e.refusal().found());
          live.blockedBy(obstacle(live, e.refusal()));
          live.waitFor(reason(live, e.refusal()), delay);
        } catch (DamagedDataException e) {
          end(live, damaged(live, e));
          return;
        } catch (IOException | RuntimeException | VirtualMachineError | LinkageError e) {
          if (live.stopped().isPresent()) {
            end(
                live,
                Refusal.of(
                    RefusalCode.SUPERSEDED, "a run with a higher epoch has taken over the volume"));
            return;
          }
          LOG.warn("{}: {}", live.operation(), e.toString(), e instanceof IOException ? null : e);
          live.blockedBy(
              e instanceof NoSpaceException
                  ? Optional.of(
                      new Obstacle(
                          server,
                          Refusal.of(RefusalCode.NO_SPACE, "no space left on a disk")
                              .found(e.getMessage())
                              .next("free some space; the run then continues automatically")))
                  : Optional.empty());
          live.waitFor(e, delay);
        }
        boolean moved = live.current().progress().bytesDone() > before;
        delay = moved ? RETRY_MIN : Delays.longer(delay, RETRY_MAX);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      ended.run();
      live.over();
      live.crashes().end();
    }
  }

  /** Waits if the server has crashed repeatedly during this operation (rule G6). */
  private void awaitTurn(RunningOperation live) throws RefusedException, InterruptedException {
    live.checkpoint();
    for (Optional<CrashGuard.Wait> wait; (wait = live.crashes().tryToRun()).isPresent(); ) {
      live.waitFor(server + " " + wait.get().reason(), wait.get().duration());
      live.checkpoint();
      if (live.crashes().obstacle().isEmpty()) live.stopWaiting();
    }
  }

  private void attempt(RunningOperation live)
      throws RefusedException, IOException, InterruptedException {
    try {
      requireMayDestroy(live);
      conclude(live, role.attempt(live));
    } finally {
      live.crashes().pause();
    }
  }

  private Optional<Obstacle> obstacle(RunningOperation live, Refusal refusal) {
    if (refusal.code() == RefusalCode.SOURCE_UNREADABLE)
      return Optional.of(new Obstacle(server, refusal));
    if (refusal.code() != RefusalCode.NO_SPACE) return Optional.empty();
    return Optional.of(
        switch (live.entry().work()) {
          case Work.Backup backup -> new Obstacle(backup.archive(), refusal);
          case Work.Replicate replicate -> new Obstacle(replicate.archive(), refusal);
          default -> new Obstacle(server, refusal);
        });
  }

  /** The reason to display. Includes the approval command if an operator must approve (rule U2). */
  private static String reason(RunningOperation live, Refusal refusal) {
    String run = live.entry().asker().workflowId();
    return refusal.code() == RefusalCode.PATH_NOT_APPROVED && !run.isEmpty()
        ? "%s: backstay run approve %s".formatted(refusal.message(), run)
        : refusal.message();
  }

  /** Called before each attempt, because permission may lapse during a restart or a long wait. */
  private void requireMayDestroy(RunningOperation live)
      throws RefusedException, IOException, InterruptedException {
    LedgerEntry entry = live.entry();
    if (!entry.work().destroys()) return;
    Optional<Signed> grant = entry.work().grant();
    Optional<Instant> granted =
        grant.isPresent()
            ? Optional.of(Cbor.read(grant.get().content().toArray(), Grant.class).signedAt())
            : Optional.empty();
    destroying.require(
        live.volume(), entry.work().kind(), entry.operation(), entry.epoch(), granted);
    live.checkpoint();
  }

  private static Refusal damaged(RunningOperation live, DamagedDataException found) {
    return Refusal.of(RefusalCode.CORRUPT, "stored data is damaged")
        .attempted("%s of %s".formatted(live.entry().work().kind().word(), live.volume()))
        .found(found.getMessage())
        .next(
            "run 'backstay repair start %s' to repair the data from another archive"
                .formatted(live.volume()));
  }

  private void conclude(RunningOperation live, OperationRole.Conclusion<M> conclusion)
      throws RefusedException, IOException {
    LedgerEntry done = live.current().done(conclusion.result(), time.now());
    store.change(
        live.volume(),
        before -> {
          M after = conclusion.effect().on(before);
          return after.ended(done, time.now());
        });
    LOG.info("{} is done: {}", live.operation(), conclusion.result());
    conclusion.cleanup().run();
  }

  /**
   * Retries until the outcome is recorded, because nothing else would finish the operation. If the
   * server stops first, the operation is picked up again after the restart.
   */
  private void end(RunningOperation live, Refusal refusal) throws InterruptedException {
    for (Duration delay = RETRY_MIN; ; delay = Delays.longer(delay, RETRY_MAX)) {
      try {
        recordEnd(live, refusal);
        return;
      } catch (IOException e) {
        LOG.warn("{} cannot record its result: {}", live.operation(), e.toString());
        if (live.serverStops()) return;
        live.waitFor("cannot record the result: " + e.getMessage(), delay);
      }
    }
  }

  private void recordEnd(RunningOperation live, Refusal refusal) throws IOException {
    RunningOperation.Stop why = live.stopped().orElse(null);
    LedgerEntry now = live.current();
    if (why == RunningOperation.Stop.SERVER) {
      record(live.volume(), now);
    } else if (why == RunningOperation.Stop.PARKED) {
      LedgerEntry parked = now.with(State.PARKED, time.now());
      store.update(
          live.volume(),
          before -> {
            M after = role.parked(before, parked);
            return after.with(after.ledger().with(parked, time.now()));
          });
    } else if (why == RunningOperation.Stop.CANCELLED) {
      giveUp(live.volume(), now.with(State.CANCELLED, time.now()));
    } else {
      giveUp(live.volume(), now.refused(refusal, time.now()));
    }
    LOG.info(
        "{} ended: {} {}",
        live.operation(),
        why == null ? refusal.code().word() : why,
        refusal.message());
  }

  /** Ends the operation without a result, and releases its holds in the same write. */
  void giveUp(String volume, LedgerEntry ended) throws IOException {
    store.update(
        volume,
        before -> {
          M after = role.givenUp(before, ended);
          return after.ended(ended, time.now());
        });
  }

  void record(String volume, LedgerEntry entry) throws IOException {
    store.update(volume, before -> before.with(before.ledger().with(entry, time.now())));
  }

  /** Records the byte counts regularly, so that they are roughly correct after a restart. */
  void recordProgress(RunningOperation live) {
    LedgerEntry.Progress recorded = live.entry().progress();
    try {
      while (!live.isOver()) {
        time.sleep(RECORD_EVERY);
        LedgerEntry now = live.current();
        if (now.progress().equals(recorded)) continue;
        try {
          recordIfRunning(live, now);
          recorded = now.progress();
          live.crashes().reached(now.position());
        } catch (IOException e) {
          LOG.warn("{}: cannot record progress: {}", live.operation(), e.toString());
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
                  .find(live.operation())
                  .filter(e -> e.state() == State.RUNNING)
                  .isPresent();
          return open ? before.with(before.ledger().with(now, time.now())) : before;
        });
  }
}
