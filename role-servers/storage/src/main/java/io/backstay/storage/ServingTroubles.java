package io.backstay.storage;

import io.backstay.seam.NoSpaceException;
import io.backstay.storage.log.LogOlderException;
import io.backstay.storage.log.LossNotAcceptedException;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class ServingTroubles {
  private static final Logger LOG = LoggerFactory.getLogger(ServingTroubles.class);

  private final Map<String, IOException> found = new ConcurrentHashMap<>();

  void put(String volume, IOException e) {
    found.put(volume, e);
  }

  /** Like {@link #put}, but also logs the error. A repeated error is logged in short form. */
  void report(String volume, IOException e) {
    IOException before = found.put(volume, e);
    boolean isNew = !String.valueOf(e).equals(String.valueOf(before));
    if (isNew) LOG.error("volume {} is not being served", volume, e);
    else LOG.info("volume {} is still not being served: {}", volume, e.getMessage());
  }

  void remove(String volume) {
    found.remove(volume);
  }

  Optional<IOException> of(String volume) {
    return Optional.ofNullable(found.get(volume));
  }

  Optional<ReportedProblem> trouble(String volume) {
    return of(volume)
        .map(e -> new ReportedProblem(kind(e), "it is not being served: " + e.getMessage()));
  }

  private static ReportedProblem.Kind kind(IOException e) {
    return switch (e) {
      case LogOlderException _ -> ReportedProblem.Kind.PUT_BACK;
      case LossNotAcceptedException _ -> ReportedProblem.Kind.WRITES_MISSING;
      case LogGoneException _ -> ReportedProblem.Kind.LOG_GONE;
      default -> ReportedProblem.Kind.NOT_SERVED;
    };
  }

  /** Whether the failure may clear without an operator's decision. */
  boolean mayHeal(String volume) {
    return of(volume).filter(trouble -> !(trouble instanceof LossNotAcceptedException)).isPresent();
  }

  boolean hadNoRoom(String volume) {
    return of(volume).filter(NoSpaceException::isCauseOf).isPresent();
  }
}
