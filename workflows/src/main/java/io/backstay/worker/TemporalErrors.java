package io.backstay.worker;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Objects;

/** Turns the exception of a failed Temporal request into text for an error message. */
final class TemporalErrors {
  private TemporalErrors() {}

  /**
   * Why the call failed. gRPC describes every network failure as "io exception" with a list of
   * Netty's handlers, so this returns the underlying cause instead, such as "Connection refused".
   */
  static String describe(Exception failure) {
    Throwable call = failure.getCause() instanceof StatusRuntimeException grpc ? grpc : failure;
    Status.Code code = Status.fromThrowable(call).getCode();
    if (code == Status.Code.DEADLINE_EXCEEDED) return "the request timed out";
    Throwable cause = call;
    while (code == Status.Code.UNAVAILABLE && cause.getCause() != null) cause = cause.getCause();
    return Objects.requireNonNullElse(cause.getMessage(), cause.getClass().getSimpleName());
  }
}
