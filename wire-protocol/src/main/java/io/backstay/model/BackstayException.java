package io.backstay.model;

import java.util.Objects;

/**
 * An expected error, such as bad input or a full disk. Create one with {@link ErrorCode#exception},
 * and add the details before throwing it.
 */
public final class BackstayException extends Exception implements ErrorInfoProvider {
  private static final long serialVersionUID = 1L;
  private transient ErrorInfo error;

  public BackstayException(ErrorInfo error) {
    super(error.message());
    this.error = Objects.requireNonNull(error, "error");
  }

  /** Sets the attempted action and its target. */
  public BackstayException attempted(String action) {
    error = error.attempted(action);
    return this;
  }

  /** Sets what prevented the action. */
  public BackstayException found(String cause) {
    error = error.found(cause);
    return this;
  }

  /** Sets the next step for the user. */
  public BackstayException next(String advice) {
    error = error.next(advice);
    return this;
  }

  @Override
  public ErrorInfo error() {
    return error;
  }
}
