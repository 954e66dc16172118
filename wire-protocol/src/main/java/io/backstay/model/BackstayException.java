package io.backstay.model;

import java.util.Objects;

/**
 * Carries a {@link ErrorInfo} from inside a conversation to the code that sends it as the reply.
 */
public final class BackstayException extends Exception implements ErrorInfoProvider {
  private static final long serialVersionUID = 1L;
  private final transient ErrorInfo error;

  public BackstayException(ErrorInfo error) {
    super(error.message());
    this.error = Objects.requireNonNull(error, "error");
  }

  public BackstayException(ErrorCode code, String message) {
    this(ErrorInfo.of(code, message));
  }

  @Override
  public ErrorInfo error() {
    return error;
  }
}
