package io.backstay.activity;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Reservation;
import io.temporal.common.converter.DataConverterException;
import io.temporal.failure.ApplicationErrorCategory;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * Converts an {@link ErrorInfo} to a Temporal failure. The failure type is the refusal code as a
 * string. The details are the refusal and, for {@code already-running}, the holder of the volume.
 */
public final class ApplicationFailures {
  /** Maximum length of each text field. Temporal terminates a run whose failure is too large. */
  private static final int CHARACTERS_MAX = 20_000;

  private ApplicationFailures() {}

  /** Temporal retries the failure only if the refusal code advises a retry. */
  public static ApplicationFailure of(ErrorInfo whole) {
    ErrorInfo error = whole.truncate(CHARACTERS_MAX);
    return withoutStack(build(error).setDetails(error).build());
  }

  /** Like {@link #of(ErrorInfo)}, but also names the run that holds the volume. */
  public static ApplicationFailure of(ErrorInfo whole, Reservation holder) {
    ErrorInfo error = whole.truncate(CHARACTERS_MAX);
    return withoutStack(build(error).setDetails(error, holder).build());
  }

  /** A server that did not respond, and the reason, such as "connection refused". */
  public record UnreachableServer(String server, String reason) {}

  /** Like {@link #of(ErrorInfo)}, but also names the server that did not respond. */
  public static ApplicationFailure of(ErrorInfo whole, UnreachableServer server) {
    ErrorInfo error = whole.truncate(CHARACTERS_MAX);
    return withoutStack(build(error).setDetails(error, server).build());
  }

  /** Omits the stack trace, which would only clutter the web UI. */
  private static ApplicationFailure withoutStack(ApplicationFailure failure) {
    failure.setStackTrace(new StackTraceElement[0]);
    return failure;
  }

  /**
   * Marks the failure as benign, because it is expected. The SDK then neither counts it as an error
   * nor logs its stack trace.
   */
  private static ApplicationFailure.Builder build(ErrorInfo error) {
    return ApplicationFailure.newBuilder()
        .setMessage(message(error))
        .setType(error.code().externalName())
        .setNonRetryable(error.code().retryAdvice() != ErrorCode.RetryAdvice.RETRY)
        .setCategory(ApplicationErrorCategory.BENIGN);
  }

  /** The whole refusal on one line: what was attempted, what was found, what to do next. */
  private static String message(ErrorInfo error) {
    StringBuilder line = new StringBuilder(error.message());
    append(line, "attempted", error.attempted());
    append(line, "found", error.found());
    append(line, "next", error.next());
    return line.toString();
  }

  private static void append(StringBuilder line, String what, String text) {
    if (!text.isEmpty()) line.append("; ").append(what).append(": ").append(text);
  }

  /** Whether a failure is a refusal with this code, including one from a child workflow. */
  public static boolean hasCode(Throwable failure, ErrorCode code) {
    return failure instanceof ApplicationFailure refused
        && refused.getType().equals(code.externalName());
  }

  /** The refusal in a failure; empty if the failure is not a refusal. */
  public static Optional<ErrorInfo> extractErrorInfo(ApplicationFailure failure) {
    return detail(failure, 0, ErrorInfo.class);
  }

  /** The run that holds the volume, from a failure of type {@code already-running}. */
  public static Optional<Reservation> blockingReservation(ApplicationFailure failure) {
    return hasCode(failure, ErrorCode.UNREACHABLE)
        ? Optional.empty()
        : detail(failure, 1, Reservation.class);
  }

  /** The server that did not answer, from a failure of type {@code unreachable}. */
  public static Optional<UnreachableServer> unreachableServer(ApplicationFailure failure) {
    return hasCode(failure, ErrorCode.UNREACHABLE)
        ? detail(failure, 1, UnreachableServer.class)
        : Optional.empty();
  }

  private static <T> Optional<T> detail(ApplicationFailure failure, int index, Class<T> type) {
    if (failure.getDetails() == null || failure.getDetails().getSize() <= index) {
      return Optional.empty();
    }
    try {
      return Optional.ofNullable(failure.getDetails().get(index, type));
    } catch (DataConverterException e) {
      return Optional
          .empty(); // The failure was not created by Backstay, so its details have another format.
    }
  }
}
