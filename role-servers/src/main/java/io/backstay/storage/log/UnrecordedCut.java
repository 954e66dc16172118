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

    record Asked(
        boolean explicit,
        Optional<String> label,
        Optional<String> operation,
        CompletableFuture<Cut> answer)
        implements Why {}
  }

  UnrecordedCut with(Optional<Instant> first) {
    return new UnrecordedCut(lsid, time, first, why, volumeBytes);
  }

  Wanted wanted() {
    return why instanceof Why.Asked asked
        ? new Wanted(
            lsid, time, firstWrite, asked.explicit, asked.label, asked.operation, volumeBytes)
        : new Wanted(
            lsid, time, firstWrite, false, Optional.empty(), Optional.empty(), volumeBytes);
  }
}
