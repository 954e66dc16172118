package io.backstay.gateway.http;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;

/** A request that is rejected with a specific HTTP status. */
final class HttpStatusException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final int status;
  private final transient ErrorInfo error;

  HttpStatusException(int status, ErrorInfo error) {
    super(error.message(), null, false, false);
    this.status = status;
    this.error = error;
  }

  HttpStatusException(int status, ErrorCode code, String message, String next) {
    this(status, ErrorInfo.of(code, message).next(next));
  }

  int status() {
    return status;
  }

  ErrorInfo error() {
    return error;
  }
}
