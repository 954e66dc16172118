package io.backstay.gateway.http;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;

/** A request that is rejected with a specific HTTP status. */
final class Rejection extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final int status;
  private final transient Refusal refusal;

  Rejection(int status, Refusal refusal) {
    super(refusal.message(), null, false, false);
    this.status = status;
    this.refusal = refusal;
  }

  Rejection(int status, RefusalCode code, String message, String next) {
    this(status, Refusal.of(code, message).next(next));
  }

  int status() {
    return status;
  }

  Refusal refusal() {
    return refusal;
  }
}
