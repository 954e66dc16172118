package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.storage.log.CutStore.CutSpec;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A cut that has a position but is not recorded yet: see {@link CutScheduler}.
 *
 * @param volumeBytes size of the volume; during a resize, the old or the new size
 */
record PendingCut(
    long lsid, Instant time, Optional<Instant> firstWrite, Trigger trigger, long volumeBytes) {

  sealed interface Trigger {
    record Timer() implements Trigger {}

    record Size() implements Trigger {}

    /**
     * @param request incomplete while a {@link SnapshotParticipant} has not decided what the cut is
     */
    record Requested(CompletableFuture<Request> request, CompletableFuture<Cut> result)
        implements Trigger {
      Requested() {
        this(new CompletableFuture<>(), new CompletableFuture<>());
      }
    }
  }

  /**
   * @param time replaces the time at which the cut was placed; no write may lie between the two
   */
  record Request(
      boolean explicit,
      Optional<String> label,
      Optional<String> operation,
      Optional<Instant> time) {
    static final Request ORDINARY =
        new Request(false, Optional.empty(), Optional.empty(), Optional.empty());
  }

  boolean isDecided() {
    return !(trigger instanceof Trigger.Requested requested) || requested.request.isDone();
  }

  PendingCut withFirstWrite(Optional<Instant> first) {
    return new PendingCut(lsid, time, first, trigger, volumeBytes);
  }

  CutSpec toSpec() {
    Request request =
        trigger instanceof Trigger.Requested requested
            ? requested.request.resultNow()
            : Request.ORDINARY;
    return new CutSpec(
        lsid,
        request.time.orElse(time),
        firstWrite,
        request.explicit,
        request.label,
        request.operation,
        volumeBytes);
  }
}
