package io.backstay.platform;

import java.io.IOException;

/** A point-in-time view of a disk cannot be taken now, and retrying does not help. */
public final class CannotFreezeException extends IOException {
  private static final long serialVersionUID = 1L;

  private final String nextStep;

  /**
   * @param nextStep what the user can do
   */
  public CannotFreezeException(String message, String nextStep) {
    super(message);
    this.nextStep = nextStep;
  }

  public String nextStep() {
    return nextStep;
  }
}
