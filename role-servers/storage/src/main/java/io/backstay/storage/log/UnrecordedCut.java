package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.storage.log.Cuts.Wanted;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A cut that has a position but is not recorded yet: see {@link Cutter}.
 *
 * @param volumeBytes size of the volume; during a resize, the old or the new size (rule L9)
 */
record UnrecordedCut(
    long lsid, Instant time, Optional<Instant> firstWrite, Why why, long volumeBytes) {

  sealed interface Why {
    record Timer() implements Why {}

    record Size() implements Why {}

    /**
     * @param request incomplete while a {@link CommonCut} has not decided what the cut is
     */
    record Asked(CompletableFuture<Request> request, CompletableFuture<Cut> answer) implements Why {
      Asked() {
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
    return !(why instanceof Why.Asked asked) || asked.request.isDone();
  }

  UnrecordedCut with(Optional<Instant> first) {
    return new UnrecordedCut(lsid, time, first, why, volumeBytes);
  }

  Wanted wanted() {
    Request request = why instanceof Why.Asked asked ? asked.request.resultNow() : Request.ORDINARY;
    return new Wanted(
        lsid,
        request.time.orElse(time),
        firstWrite,
        request.explicit,
        request.label,
        request.operation,
        volumeBytes);
  }
}
