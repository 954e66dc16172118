package io.backstay.model;

/**
 * Archive: prove that the stored data matches the source.
 *
 * @param bytesPerSecondMax 0 for no limit
 */
public record VerifySourceRequest(long bytesPerSecondMax) implements Work.IntegrityWork {
  public VerifySourceRequest {
    if (bytesPerSecondMax < 0)
      throw new IllegalArgumentException("rate limit is negative: " + bytesPerSecondMax);
  }

  @Override
  public OperationKind kind() {
    return OperationKind.VERIFY;
  }
}
