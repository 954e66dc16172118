package io.backstay.storage;

import io.backstay.platform.NoSpaceException;
import io.backstay.storage.log.LossNotAcceptedException;
import io.backstay.storage.log.StaleLogException;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class VolumeErrorTracker {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeErrorTracker.class);

  private final Map<String, IOException> errors = new ConcurrentHashMap<>();

  void put(String volume, IOException e) {
    errors.put(volume, e);
  }

  /** Like {@link #put}, but also logs the error. A repeated error is logged in short form. */
  void putAndLog(String volume, IOException e) {
    IOException before = errors.put(volume, e);
    boolean isNew = !String.valueOf(e).equals(String.valueOf(before));
    if (isNew) LOG.error("volume {} is not being served", volume, e);
    else LOG.info("volume {} is still not being served: {}", volume, e.getMessage());
  }

  void remove(String volume) {
    errors.remove(volume);
  }

  Optional<IOException> errorOf(String volume) {
    return Optional.ofNullable(errors.get(volume));
  }

  Optional<ReportedProblem> problemOf(String volume) {
    return errorOf(volume)
        .map(e -> new ReportedProblem(kind(e), "it is not being served: " + e.getMessage()));
  }

  private static ReportedProblem.Kind kind(IOException e) {
    return switch (e) {
      case StaleLogException _ -> ReportedProblem.Kind.ROLLED_BACK;
      case LossNotAcceptedException _ -> ReportedProblem.Kind.WRITES_MISSING;
      case LogMissingException _ -> ReportedProblem.Kind.LOG_GONE;
      default -> ReportedProblem.Kind.NOT_SERVED;
    };
  }

  /** Whether the failure may clear without an operator's decision. */
  boolean isTransient(String volume) {
    return errorOf(volume)
        .filter(error -> !(error instanceof LossNotAcceptedException))
        .isPresent();
  }

  boolean isOutOfSpace(String volume) {
    return errorOf(volume).filter(NoSpaceException::isCauseOf).isPresent();
  }
}
